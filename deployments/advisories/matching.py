"""Match the pending package versions, and store what changed."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from django.db import connection
from django.utils import timezone

from common.db.arrays import format_ids, is_in
from common.db.bulk import insert_rows
from common.db.raw_sql import fetch_with_custom_plan
from deployments.advisories.lease import FeedLease
from deployments.advisories.merging import (
    UNKNOWN_SEVERITY,
    Candidate,
    Group,
    group_candidates,
    iter_matches,
)
from deployments.advisories.models import (
    MATCHES_COMPONENT_SQL,
    Advisory,
    AffectedPackage,
    ExploitedVulnerability,
    Match,
    TrackedVersion,
)
from deployments.advisories.records import CVE, UBUNTU_PREFIX
from deployments.advisories.stale_marks import mark_reports_stale, mark_requests_stale
from deployments.advisories.states import MatchReason, MatchStatus
from releases.evidence.package_identity import PackageVersion
from report_formats.facts.severity import SEVERITIES

_VERSIONS_PER_BATCH: Final = 1000
_MATCHES_PER_BATCH: Final = 5000
# In these queries, OFFSET 0 keeps one index lookup per value. The tables have no statistics
# during the first download.
_REPORTS_SQL: Final = f"""
SELECT DISTINCT evidence_id FROM advisories_trackedversion m, LATERAL (
    SELECT evidence_id FROM releases_reportcomponent c WHERE {MATCHES_COMPONENT_SQL} OFFSET 0
) c WHERE m.id = ANY (%s::bigint[])
"""  # noqa: S608 -- constants
_ADVISORIES_SQL: Final = """
SELECT wanted, a.* FROM unnest(%s::text[]) wanted, LATERAL (
    SELECT name, identifiers, severity FROM advisories_advisory
    WHERE identifiers @> ARRAY[wanted] AND NOT is_withdrawn OFFSET 0
) a
"""
_MARK_SQL: Final = """
UPDATE advisories_trackedversion SET is_pending = true WHERE NOT is_pending AND id = ANY (ARRAY(
    SELECT DISTINCT tracked_id FROM unnest(%s::text[]) wanted, LATERAL (
        SELECT tracked_id FROM advisories_match WHERE identifiers @> ARRAY[wanted] OFFSET 0
    ) m
))
"""

_Fields = dict[str, Any]


def mark_packages(keys: Iterable[int]) -> None:
    """Have all versions of these packages matched again."""
    TrackedVersion.objects.filter(is_in("key", keys), is_pending=False).update(is_pending=True)


def mark_vulnerabilities(identifiers: Iterable[str]) -> None:
    """Have the versions with these vulnerabilities matched again."""
    with connection.cursor() as cursor:
        cursor.execute(_MARK_SQL, [list(identifiers)])


def match_pending(lease: FeedLease) -> None:
    """Match all pending versions, in one transaction per batch."""
    pending = (
        TrackedVersion.objects.filter(is_pending=True)
        .order_by("key")
        .values_list(
            "pk", "key", "package", "distribution", "package__ecosystem", "package__name", "version"
        )
    )
    while rows := list(pending[:_VERSIONS_PER_BATCH]):
        groups, done = load_groups({row[1] for row in rows}), []
        matches: list[_Fields] = []
        for pk, key, package_id, distribution, ecosystem, name, version in rows:
            own = {
                "tracked_id": pk,
                "package_id": package_id,
                "version": version,
                "distribution": distribution,
            }
            package = PackageVersion(ecosystem, name, version)
            matches += [own | fields for fields in iter_matches(package, groups.get(key, ()))]
            done.append(pk)
            lease.keep_alive()
            if len(matches) >= _MATCHES_PER_BATCH:
                break
        add_shared_facts(matches)
        with lease.transaction():
            if changed := _save(done, matches):
                reports = fetch_with_custom_plan(_REPORTS_SQL, [format_ids(changed)])
                mark_reports_stale({pk for (pk,) in reports})
                mark_requests_stale({pk for (pk,) in reports})
            TrackedVersion.objects.filter(is_in("id", done)).update(is_pending=False)


def load_groups(keys: Collection[int]) -> Mapping[int, list[Group]]:
    """Return the advisories about each package, by vulnerability. Runs at most two queries."""
    candidates = defaultdict(list)
    for row in AffectedPackage.objects.filter(is_in("key", keys)).values_list(
        "key", "advisory__name", "advisory__identifiers", "advisory__summary", "entries",
        "advisory__is_missing",
    ):  # fmt: skip
        candidates[row[0]].append(Candidate(*row[1:]))
    ubuntu_cves = _find_ubuntu_cves(row for rows in candidates.values() for row in rows)
    return {key: group_candidates(rows, ubuntu_cves) for key, rows in candidates.items()}


def _find_ubuntu_cves(candidates: Iterable[Candidate]) -> set[str]:
    """Return the CVEs in Ubuntu's notices that have a record of their own."""
    cves = {cve for candidate in candidates if candidate.is_ubuntu_notice for cve in candidate.cves}
    records = Advisory.objects.filter(feed="Ubuntu", name__in=[UBUNTU_PREFIX + cve for cve in cves])
    return {name.removeprefix(UBUNTU_PREFIX) for name in records.values_list("name", flat=True)}


def add_shared_facts(matches: Collection[_Fields]) -> None:
    """Add what KEV says, and take a missing severity from an advisory about another package."""
    names = {match["name"] for match in matches}
    exploited = set(
        ExploitedVulnerability.objects.filter(pk__in=names).values_list("pk", flat=True)
    )
    unrated = {match["name"] for match in matches if match["severity"] == UNKNOWN_SEVERITY}
    severities = defaultdict(list)
    for name, _, identifiers, severity in _find_advisories(unrated):
        if severity and len(set(filter(CVE.fullmatch, identifiers))) <= 1:
            severities[name].append(severity)
    for match in matches:
        match["is_exploited"] = match["name"] in exploited
        if match["severity"] == UNKNOWN_SEVERITY and match["name"] in severities:
            match["severity"] = min(severities[match["name"]], key=SEVERITIES.index)


def _find_advisories(identifiers: Collection[str]) -> list[tuple[Any, ...]]:
    return fetch_with_custom_plan(_ADVISORIES_SQL, [list(identifiers)]) if identifiers else []


def _save(versions: Collection[int], matches: Iterable[_Fields]) -> set[int]:
    """Replace the matches of these versions, close the others, and return the versions that changed."""
    rows: Iterable[Any] = Match.objects.filter(is_in("tracked", versions)).values()
    stored = {(row["tracked_id"], row["name"]): row for row in rows}
    added, updated = [], []
    for match in matches:
        earlier = stored.pop((match["tracked_id"], match["name"]), None)
        if earlier is None:
            added.append(match)
        elif earlier["status"] != match["status"]:
            updated.append(earlier | match | {"matched_at": timezone.now()})
        elif earlier | match != earlier:
            updated.append(earlier | match)
    ended = [row for row in stored.values() if row["status"] != MatchStatus.CLOSED]
    published = {row[1] for row in _find_advisories({row["advisory"].upper() for row in ended})}
    for row in ended:
        reason = MatchReason.CORRECTED if row["advisory"] in published else MatchReason.WITHDRAWN
        updated.append(row | {"status": MatchStatus.CLOSED, "reason": reason})
    Match.objects.filter(is_in("id", (row["id"] for row in updated))).delete()
    insert_rows(Match, updated)
    insert_rows(Match, added)
    return {row["tracked_id"] for row in (*added, *updated)}
