"""Whether a report without a match shows that its packages are not affected."""

from collections import defaultdict
from collections.abc import Collection
from datetime import datetime
from typing import Final, NamedTuple

from common.db.arrays import format_ids, is_in
from common.db.raw_sql import fetch_with_custom_plan
from deployments.advisories.models import (
    KEV,
    MATCHES_COMPONENT_SQL,
    Feed,
    FeedSettings,
    MatchedReport,
)
from deployments.advisories.states import FeedStatus, GapCode
from releases.models.inventory import INDEX_FORMAT

_UNCERTAIN_SQL: Final = f"""
SELECT DISTINCT c.evidence_id, p.name FROM releases_reportcomponent c
JOIN advisories_match m ON {MATCHES_COMPONENT_SQL} AND m.status = 'unknown'
JOIN releases_package p ON p.id = m.package_id
WHERE c.evidence_id = ANY (%s::bigint[])
"""  # noqa: S608 -- constants


class Gap(NamedTuple):
    """A reason for doubt, and the feed, ecosystem, release or package that it is about."""

    code: GapCode
    subject: str = ""


class Coverage(NamedTuple):
    """A report is completely matched against current feeds if it has no gaps.

    Attributes:
        valid_until: when the first of its current feeds becomes stale.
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
            is_in("evidence_id", report_ids), index_format__gte=INDEX_FORMAT
        )
    )
    for pk, name in fetch_with_custom_plan(_UNCERTAIN_SQL, [format_ids(report_ids)]):
        uncertain[pk].append(Gap(GapCode.UNCERTAIN_VERSION, name))
    for report in reports:
        gaps = {*uncertain[report.pk], *(Gap(GapCode(code), name) for code, name in report.gaps)}
        expiries = []
        for name, release in (*report.scopes, (KEV, "")):
            feed = feeds.get(name) or Feed(name=name)
            if gap := _find_gap(feed, release):
                gaps.add(gap)
            if feed.status == FeedStatus.CURRENT and feed.fresh_until:
                expiries.append(feed.fresh_until)
        coverage[report.pk] = Coverage(
            tuple(sorted(gaps)),
            min(expiries, default=None),
            frozenset(name for name, _ in report.scopes),
        )
    return coverage


def _find_gap(feed: Feed, release: str) -> Gap | None:
    if feed.status == FeedStatus.PENDING:
        return Gap(GapCode.PENDING, feed.name)
    if feed.status != FeedStatus.CURRENT:
        return Gap(GapCode.STALE, feed.name)
    if release and release not in feed.releases:
        return Gap(GapCode.UNSUPPORTED_RELEASE, f"{feed.name} {release}")
    return None
