"""Reconstruct what the evaluations of version 0.5.0 and earlier did not store."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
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
    items = defaultdict(list)
    rows = ReleaseItem.objects.filter(release__in={request.release_id for request in legacy})
    for item in rows.select_related("artifact_version__artifact").order_by("pk"):
        items[item.release_id].append(item.artifact_version)
    if older := [request for request in legacy if request.summary is None]:
        summaries |= _summarize_before_0_5(older, items)
    built = ArtifactVersion.objects.filter(
        artifact__in={row.artifact_id for versions in items.values() for row in versions},
        commit__in={commit for request in legacy for commit in summaries[request.pk].commits},
    ).order_by("artifact_id", "commit", "pk")
    builds = {(row.artifact_id, row.commit): row for row in built.distinct("artifact_id", "commit")}
    for request in legacy:
        summary, running = summaries[request.pk], request.running or ()
        changed = [
            row
            for row in items[request.release_id]
            if all(row.digest != old["digest"] for old in running)
        ]
        versions = {row.pk: row for row in changed} | {
            skipped.pk: skipped
            for row in changed
            for commit in summary.commits
            if (skipped := builds.get((row.artifact_id, commit)))
        }
        first = [
            row for row in changed if all(row.artifact.name != old["artifact"] for old in running)
        ]
        summaries[request.pk] = replace(
            summary,
            versions=sorted(versions),
            author_counts=[_count_evaluated_authors(versions[pk]) for pk in sorted(versions)],
            is_rollback=request.kind == ChangeKind.ROLLBACK,
            skips_history=request.summary is not None
            and any(
                row.artifact_id == own.artifact_id
                and row.authors_since not in {"", NULL_COMMIT, *summary.commits}
                for row in versions.values()
                for own in first
            ),
        )
    return summaries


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
