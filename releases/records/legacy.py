"""Reconstruct what the evaluations of version 0.5.0 and earlier did not store."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import product
from typing import Final

from catalog.artifacts.author_accounts import needs_account
from catalog.models import ArtifactVersion
from catalog.models.artifact import NULL_COMMIT
from common.db.raw_sql import fetch_rows
from releases.contents.author_credits import is_mlflow_user
from releases.contents.stored_summary import StoredSummary
from releases.models import ChangeKind, ChangeRequest, GateResult, ReleaseItem
from releases.records.authors import load_accounts
from releases.records.authorship import get_user_ids, identify, is_unknown
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE
from releases.states import GateVerdict
from report_formats.discovery import get_test_kinds

type _Builds = Mapping[tuple[int, str], ArtifactVersion]
"""By artifact ID and commit."""

_TEST_STATUS_SQL: Final = """
SELECT cr.number, (
    SELECT CASE WHEN bool_or(has_failed AND NOT is_waived) THEN 'failed' WHEN bool_or(is_waived) THEN 'waived'
        WHEN bool_and(has_passed) THEN 'passed' ELSE 'not_checked' END
    FROM (
        SELECT EXISTS (SELECT FROM releases_evidence e
                WHERE e.artifact_version_id = i.artifact_version_id AND e.kind = 'junit'
                    AND e.outcome IN ('fail', 'error') AND e.added_at <= d.started_at
                    AND coalesce((SELECT added_at > d.started_at FROM releases_evidence
                        WHERE id = e.replaced_by_id), true) OFFSET 0) AS has_failed,
            'waived' = ANY(outcomes) AS is_waived, 'pass' = ANY(outcomes) AS has_passed
        FROM releases_releaseitem i, LATERAL (SELECT ARRAY(
            SELECT g.outcome FROM releases_gateresult g
            WHERE g.change_request_id = cr.number AND coalesce(g.item_id, i.id) = i.id
                AND (SELECT kind FROM releases_evidence WHERE id = g.evidence_id) = ANY(%(kinds)s)
        ) AS outcomes OFFSET 0) gates
        WHERE i.release_id = cr.release_id
    ) items)
FROM releases_changerequest cr, LATERAL (SELECT coalesce(min(started_at), 'infinity') AS started_at
    FROM deployments_deployment WHERE change_request_id = cr.number) d
WHERE cr.number = ANY(%(numbers)s::bigint[])
"""


def complete_legacy_evaluations(legacy: Sequence[ChangeRequest]) -> dict[int, StoredSummary]:
    """Return each request's ``summary``, and set its ``tests`` and ``unknown_authors`` without saving."""
    summaries = {row.pk: StoredSummary.parse(row.summary) for row in legacy if row.summary}
    items = _load_items(legacy)
    older = [request for request in legacy if request.summary is None]
    if older:
        summaries |= _summarize_before_0_5(older, items)
    builds = _load_first_builds(items.values(), summaries.values())
    for request in legacy:
        summary = summaries[request.pk]
        summaries[request.pk] = _add_versions(request, summary, items[request.release_id], builds)
    return summaries


def _load_items(requests: Sequence[ChangeRequest]) -> Mapping[int, list[ArtifactVersion]]:
    """Return release ID → its versions."""
    items = defaultdict(list)
    rows = ReleaseItem.objects.filter(release__in={request.release_id for request in requests})
    for item in rows.select_related("artifact_version__artifact").order_by("pk"):
        items[item.release_id].append(item.artifact_version)
    return items


def _load_first_builds(
    items: Iterable[Sequence[ArtifactVersion]], summaries: Iterable[StoredSummary]
) -> _Builds:
    built = ArtifactVersion.objects.filter(
        artifact__in={version.artifact_id for versions in items for version in versions},
        commit__in={commit for summary in summaries for commit in summary.commits},
    ).order_by("artifact_id", "commit", "pk")
    return {(row.artifact_id, row.commit): row for row in built.distinct("artifact_id", "commit")}


def _add_versions(
    request: ChangeRequest,
    summary: StoredSummary,
    items: Sequence[ArtifactVersion],
    builds: _Builds,
) -> StoredSummary:
    """Add the changed items, and the builds of the commits that the summary lists."""
    running_digests = {row["digest"] for row in request.running or ()}
    changed = [version for version in items if version.digest not in running_digests]
    versions = {version.pk: version for version in changed}
    for version, commit in product(changed, summary.commits):
        if build := builds.get((version.artifact_id, commit)):
            versions[build.pk] = build
    return replace(
        summary,
        versions=sorted(versions),
        author_counts=[_count_evaluated_authors(versions[pk]) for pk in sorted(versions)],
        is_rollback=request.kind == ChangeKind.ROLLBACK,
        skips_history=_skips_history(request, summary, changed, versions.values()),
    )


def _skips_history(
    request: ChangeRequest,
    summary: StoredSummary,
    changed: Sequence[ArtifactVersion],
    versions: Iterable[ArtifactVersion],
) -> bool:
    """Return whether an artifact's first deployment listed its authors only from some commit on."""
    if request.summary is None:
        return False
    running_names = {row["artifact"] for row in request.running or ()}
    first = {row.artifact_id for row in changed if row.artifact.name not in running_names}
    listed = {"", NULL_COMMIT, *summary.commits}
    return any(row.artifact_id in first and row.authors_since not in listed for row in versions)


def _count_evaluated_authors(version: ArtifactVersion) -> int:
    """A person or a registry may have added any of them since."""
    may_have_grown = version.authors_named_by or any(map(is_mlflow_user, version.authors))
    return 0 if may_have_grown else len(version.authors)


def _summarize_before_0_5(
    requests: Sequence[ChangeRequest], items: Mapping[int, Sequence[ArtifactVersion]]
) -> dict[int, StoredSummary]:
    """These stored neither commits, authors nor a test status. Use their versions, gates and reports."""
    numbers = [request.pk for request in requests]
    tests = dict(
        fetch_rows(_TEST_STATUS_SQL, {"numbers": numbers, "kinds": list(get_test_kinds())})
    )
    gates = GateResult.objects.filter(change_request__in=numbers, name=KNOWN_AUTHORS_GATE)
    had_unknown = set(
        gates.exclude(outcome=GateVerdict.PASS).values_list("change_request", flat=True)
    )
    accounts = load_accounts(
        author for rows in items.values() for row in rows for author in row.authors
    )
    summaries = {}
    for request in requests:
        versions = items[request.release_id]
        authors = [
            identify(author, accounts)
            for version in (() if request.kind == ChangeKind.ROLLBACK else versions)
            for author in version.authors or [{}]
            if needs_account(author)
        ]
        request.tests = tests[request.pk]
        request.unknown_authors = [
            party.get("identity", {})
            for party in authors
            if is_unknown(party) and request.pk in had_unknown
        ]
        commits = list(dict.fromkeys(version.commit for version in versions if version.commit))
        summaries[request.pk] = StoredSummary(
            commits=commits,
            commit_count=len(commits),
            tickets=[],
            authors=sorted(get_user_ids(authors)),
            has_former_authors=False,
        )
    return summaries
