"""Whether a report without a match shows that its packages are not affected."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Final, NamedTuple

from django.utils import timezone

from common.db.arrays import format_ids, is_in
from common.db.raw_sql import fetch_with_custom_plan
from deployments.advisories.ecosystems import Scope
from deployments.advisories.models import (
    MATCH_FORMAT,
    MATCHES_COMPONENT_SQL,
    Feed,
    FeedSettings,
    MatchedReport,
)
from deployments.advisories.states import FeedStatus, GapCode, MatchReason
from deployments.advisories.support import find_limitation, get_end_of_life

_UNCERTAIN_SQL: Final = f"""
SELECT DISTINCT c.evidence_id, p.name, m.reason FROM releases_reportcomponent c
JOIN advisories_match m ON {MATCHES_COMPONENT_SQL} AND m.status = 'unknown'
JOIN releases_package p ON p.id = m.package_id
WHERE c.evidence_id = ANY (%s::bigint[])
"""  # noqa: S608 -- constants


class Gap(NamedTuple):
    """A reason for doubt, and the feed, ecosystem, release or package that it is about."""

    code: GapCode
    subject: str = ""
    scope: Scope = Scope("")
    """Set if the gap is confined to one supported ecosystem or distribution."""


class Coverage(NamedTuple):
    """A report is completely matched against current feeds if it has no gaps.

    Attributes:
        valid_until: when the first of its current feeds becomes stale, or a release ends.
        feeds: those that its packages need.
    """

    gaps: tuple[Gap, ...]
    valid_until: datetime | None = None
    feeds: frozenset[str] = frozenset()


def load_coverage(report_ids: Collection[int]) -> dict[int, Coverage]:
    """Return the coverage of each report. Runs four queries, or one if the feeds are off."""
    if not FeedSettings.load().enabled:
        return dict.fromkeys(report_ids, Coverage((Gap(GapCode.OFF),)))
    coverage = dict.fromkeys(report_ids, Coverage((Gap(GapCode.PENDING),)))
    feeds, uncertain = Feed.objects.in_bulk(), defaultdict(list)
    reports = list(
        MatchedReport.objects.filter(
            is_in("evidence_id", report_ids), index_format__gte=MATCH_FORMAT
        )
    )
    for pk, name, reason in fetch_with_custom_plan(_UNCERTAIN_SQL, [format_ids(report_ids)]):
        uncertain[pk].append(Gap(get_gap_code(reason), name))
    for report in reports:
        coverage[report.pk] = _build_coverage(report, feeds, uncertain[report.pk])
    return coverage


def get_gap_code(reason: str) -> GapCode:
    """Return the gap that a match leaves which is unknown for this reason."""
    is_missing = reason == MatchReason.MISSING_RECORD
    return GapCode.MISSING_RECORD if is_missing else GapCode.UNCERTAIN_VERSION


def _build_coverage(
    report: MatchedReport, feeds: Mapping[str, Feed], uncertain: Collection[Gap]
) -> Coverage:
    gaps = {
        *uncertain,
        *(Gap(GapCode(code), subject) for code, subject in report.gaps),
        *(
            Gap(GapCode.UNREADABLE_NAME, name, Scope(feed))
            for feed, name in report.unreadable_names
        ),
    }
    expiries, now = [], timezone.now()
    for scope in map(Scope._make, report.scopes):
        feed = feeds.get(scope.feed) or Feed(name=scope.feed)
        if gap := _find_gap(feed, scope):
            gaps.add(gap)
        if feed.status == FeedStatus.CURRENT:
            expiries += [feed.fresh_until, get_end_of_life(scope)]
    return Coverage(
        tuple(sorted(gaps)),
        min((time for time in expiries if time and time > now), default=None),
        frozenset(name for name, _ in report.scopes),
    )


def _find_gap(feed: Feed, scope: Scope) -> Gap | None:
    if feed.status == FeedStatus.PENDING:
        return Gap(GapCode.PENDING, feed.name)
    if feed.status != FeedStatus.CURRENT:
        return Gap(GapCode.STALE, feed.name)
    if scope.release and scope.release not in feed.releases:
        return Gap(GapCode.UNSUPPORTED_RELEASE, str(scope), scope)
    code = find_limitation(scope)
    return Gap(code, str(scope), scope) if code else None
