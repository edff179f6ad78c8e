"""Track the package versions of indexed reports, and which feeds they need."""

from collections.abc import Iterable, Mapping
from itertools import groupby, islice
from operator import itemgetter
from typing import Any, Final

from django.db.models import Exists, OuterRef

from common.db.arrays import is_in
from common.db.bulk import hash_to_id, insert_rows
from common.db.raw_sql import fetch_with_custom_plan
from deployments.advisories.ecosystems import Scope, find_scope
from deployments.advisories.lease import FeedLease
from deployments.advisories.matching import match_pending
from deployments.advisories.models import KEV, MATCH_FORMAT, Feed, MatchedReport, TrackedVersion
from deployments.advisories.stale_marks import mark_reports_stale
from deployments.advisories.states import GapCode
from releases.evidence.package_identity import DISTRIBUTION_TYPES, SOURCE_TYPES
from releases.models.inventory import INDEX_FORMAT, IndexedReport

_REPORTS_PER_BATCH: Final = 200
_VERSIONS_PER_BATCH: Final = 20_000
_MAX_GAPS: Final = 20
_COMPONENTS_SQL: Final = """
SELECT p.id, p.ecosystem, p.name, c.version, c.distribution, c.installed_package_id IS NOT NULL
FROM releases_reportcomponent c JOIN releases_package p ON p.id = c.package_id
WHERE c.evidence_id = %s AND c.is_canonical
"""

_Fields = dict[str, Any]


def find_unmatched_reports() -> list[int]:
    """Return the IDs of the indexed reports that are not matched yet, oldest first."""
    matched = MatchedReport.objects.filter(pk=OuterRef("pk"), index_format__gte=MATCH_FORMAT)
    reports = IndexedReport.objects.filter(~Exists(matched), format__gte=INDEX_FORMAT)
    return sorted(reports.values_list("pk", flat=True))


def match_reports(lease: FeedLease) -> None:
    """Match the new reports against the stored advisories, newest first."""
    remaining = find_unmatched_reports()
    while remaining:
        reports: list[_Fields] = []
        versions: dict[int, _Fields] = {}
        while (
            remaining and len(reports) < _REPORTS_PER_BATCH and len(versions) < _VERSIONS_PER_BATCH
        ):
            reports.append(_read_report(remaining.pop(), versions))
            lease.keep_alive()
        with lease.transaction():
            _track(versions)
        match_pending(lease)
        ids = {report["evidence_id"] for report in reports}
        with lease.transaction():
            MatchedReport.objects.filter(is_in("evidence_id", ids)).delete()
            insert_rows(MatchedReport, reports)
            _use_feeds({feed for report in reports for feed, _ in report["scopes"]})
            mark_reports_stale(ids)


def update_used_feeds() -> None:
    """Stop downloading the feeds that only replaced reports needed."""
    MatchedReport.objects.filter(~Exists(IndexedReport.objects.filter(pk=OuterRef("pk")))).delete()
    scopes = MatchedReport.objects.values_list("scopes", flat=True).distinct()
    names = {KEV, *(feed for pairs in scopes for feed, _ in pairs)}
    Feed.objects.exclude(name__in=names).update(is_used=False)
    _use_feeds(names)


def _track(versions: Mapping[int, _Fields]) -> None:
    """Add the new versions, and replace those whose key an earlier release built differently."""
    stored = TrackedVersion.objects.filter(is_in("id", versions)).values_list("pk", "key")
    outdated = [pk for pk, key in stored if key != versions[pk]["key"]]
    TrackedVersion.objects.filter(is_in("id", outdated)).delete()
    insert_rows(TrackedVersion, versions.values())


def _use_feeds(names: Iterable[str]) -> None:
    Feed.objects.bulk_create(
        (Feed(name=name) for name in names),
        update_conflicts=True,
        unique_fields=["name"],
        update_fields=["is_used"],
    )


def _read_report(pk: int, versions: dict[int, _Fields]) -> _Fields:
    """Return the fields of its ``MatchedReport``, and add its components to ``versions``."""
    scopes: set[Scope] = set()
    gaps, unreadable, with_libraries, with_sources = set(), set(), set(), set()
    rows = fetch_with_custom_plan(_COMPONENTS_SQL, [pk])
    for package_id, ecosystem, name, version, distribution, is_source in rows:
        scope = find_scope(ecosystem, distribution)
        if scope is None and ecosystem in DISTRIBUTION_TYPES:
            gaps.add((GapCode.UNSUPPORTED_RELEASE, distribution or ecosystem))
        elif scope is None or (ecosystem == "maven" and ":" not in name):
            gaps.add((GapCode.UNSUPPORTED_ECOSYSTEM, ecosystem))
        else:
            scopes.add(scope)
            if not scope.is_valid_name(name):
                unreadable.add((scope.feed, name))
            if is_source:
                with_sources.add(scope.feed)
            elif ecosystem in SOURCE_TYPES and name.startswith("lib"):
                with_libraries.add(scope.feed)
            if (tracked := hash_to_id(str(package_id), version, distribution)) not in versions:
                versions[tracked] = {
                    "id": tracked,
                    "package_id": package_id,
                    "version": version,
                    "distribution": distribution,
                    "key": scope.build_key(name),
                    "is_pending": True,
                }
    # A library is rarely named after its source, so such a report would look clean.
    gaps |= {(GapCode.NO_SOURCE_PACKAGES, feed) for feed in with_libraries - with_sources}
    return {
        "evidence_id": pk,
        "index_format": MATCH_FORMAT,
        "scopes": sorted(map(list, scopes)),
        "gaps": sorted(gaps)[:_MAX_GAPS],
        "unreadable_names": [
            pair
            for _, pairs in groupby(sorted(unreadable), key=itemgetter(0))
            for pair in islice(pairs, _MAX_GAPS)
        ],
    }
