"""The code review gate. It reads what a worker has stored from the Git provider (docs/adr/0043)."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final

from catalog.access.delegations import Delegations
from catalog.artifacts.source_paths import covers, get_paths
from catalog.models import ArtifactVersion, Project
from catalog.models.artifact import REPORTED_BY_CI
from releases.contents.change_history import ChangeHistory
from releases.contents.code_reviews import (
    FAILURES,
    REMEDIES,
    REVIEWED_RANGES,
    Merge,
    ReviewedRange,
    ReviewProblem,
)
from releases.contents.version_changes import VersionChange
from releases.evaluation.code_reviewers import ReviewerMatcher
from releases.evaluation.gate_finding import GateFinding
from releases.evaluation.gate_results import build_gate_items
from releases.gates import Gate, GateOutcome
from releases.models import ChangeRequest, ReleaseItem, Statement
from releases.policy.document import Policy
from releases.states import GateVerdict

LOOKUP_TIMEOUT: Final = timedelta(minutes=2)
"""How long a request stays in checking for the first result, before the gate is inconclusive."""
_MAX_NAMED: Final = 3


@dataclass
class _ItemReview:
    step: VersionChange
    source: ReviewedRange
    reviewers: set[int] = field(default_factory=set)
    problems: list[tuple[str, ReviewProblem]] = field(default_factory=list)
    """Each with its commit, which is empty for a problem of the whole range."""

    @property
    def has_failed(self) -> bool:
        return any(problem in FAILURES for _, problem in self.problems)


def evaluate_code_review(
    request: ChangeRequest,
    policy: Policy,
    items: Sequence[ReleaseItem],
    steps: Sequence[VersionChange],
    *,
    history: ChangeHistory,
    delegations: Delegations,
    approved: Statement | None,
    at: datetime,
) -> tuple[list[GateFinding], dict[str, Any] | None, set[int]]:
    """Return the gates' findings, ``ChangeRequest.code_review`` and the authors of unreviewed pull requests.

    Args:
        steps: empty for a rollback to content that ran in the environment.
        approved: the current statement, if it has approvals.
    """
    gates = [gate for gate in policy.gates if gate.code_review]
    if not gates:
        return [], None, set()
    pairs = build_gate_items(policy, items)
    scopes = {
        gate: [item for item, data in pairs if gate.applies_to.includes(data)] for gate in gates
    }
    covered = {item.artifact_version_id for scope in scopes.values() for item in scope}
    reviews = {
        row.step.to.pk: row
        for row in _load(request, [step for step in steps if step.to.pk in covered])
    }
    merges = [merge for review in reviews.values() for merge in review.source.merges]
    matcher = ReviewerMatcher(request.environment, merges, history.credits, delegations)
    authors: set[int] = set()
    for review in reviews.values():
        for merge in review.source.merges:
            result = matcher.find_reviewers(merge)
            if isinstance(result, set):
                review.reviewers |= result
            else:
                review.problems.append((merge.commit, result))
                authors |= matcher.find_authors(merge)
    findings = []
    for gate, scope in scopes.items():
        findings += [
            _keep_warning(
                _build_finding(gate, item, reviews.get(item.artifact_version_id), request, at),
                approved,
            )
            for item in scope
        ] or [GateFinding(gate.name, None, GateOutcome.not_applicable(), None)]
    is_complete = all(step.to.pk in reviews for step in steps if step.changes_content)
    summary = _summarize(list(reviews.values()), is_complete=is_complete)
    return findings, summary | {"authors": sorted(authors)}, authors


def _load(request: ChangeRequest, steps: Sequence[VersionChange]) -> Iterator[_ItemReview]:
    """A new commit with the deployed digest is checked too, because the next change starts from it."""
    steps = [
        step
        for step in steps
        if step.changes_content or any(row.version.commit != step.to.commit for row in step.present)
    ]
    if not steps:
        return
    project, unchecked = request.project, _find_report_only_bases(request, steps)
    ids = [pk for step in steps for pk in (step.to.pk, step.deployed_id) if pk]
    from_ci = set(
        ArtifactVersion.objects.filter(REPORTED_BY_CI, pk__in=ids).values_list("pk", flat=True)
    )
    pairs = [
        (
            step.to,
            step.present[0].version
            if len(step.present) == 1 and step.deployed_id in from_ci
            else None,
        )
        for step in steps
    ]
    for step, stored in zip(steps, REVIEWED_RANGES.load()(project, pairs), strict=True):
        source = stored if step.to.pk in from_ci else ReviewedRange(ReviewProblem.CLAIMED)
        merges = [merge for merge in source.merges if _affects(merge, step.to, project)]
        problem = source.problem or (None if merges else ReviewProblem.NO_COMMITS)
        if not problem and any(row.number in unchecked for row in step.present):
            problem = ReviewProblem.REPORT_ONLY_BASE
        if step.changes_content or problem not in {ReviewProblem.CLAIMED, ReviewProblem.NO_COMMITS}:
            yield _ItemReview(
                step, source._replace(merges=merges), problems=[("", problem)] if problem else []
            )


def _find_report_only_bases(request: ChangeRequest, steps: Sequence[VersionChange]) -> set[int]:
    """Return the numbers of the report-only requests that an enforced change builds on."""
    if request.is_report_only:
        return set()
    numbers = [row.number for step in steps for row in step.present]
    return set(
        ChangeRequest.objects.filter(pk__in=numbers, report_only=True).values_list("pk", flat=True)
    )


def _affects(merge: Merge, version: ArtifactVersion, project: Project) -> bool:
    """The paths that CI reports can only add to the project's."""
    return merge.files is None or any(
        not paths
        or any(
            covers(paths, [file]) or covers([file], [path])
            for file in merge.files
            for path in paths
        )
        for paths in (get_paths(project.source_paths, version.artifact.name), version.source_paths)
    )


def _build_finding(
    gate: Gate, item: ReleaseItem, review: _ItemReview | None, request: ChangeRequest, at: datetime
) -> GateFinding:
    if review is None:
        outcome = GateOutcome.not_applicable("This content ran in this environment before.")
        return GateFinding(gate.name, item, outcome, None)
    finding = GateFinding(gate.name, item, _get_outcome(gate, review), None)
    starts = [request.requested_at, *(row.since for row in review.step.present if row.since)]
    deadline = max(starts) + LOOKUP_TIMEOUT
    if review.source.problem == ReviewProblem.PENDING and at < deadline:
        return finding._replace(is_pending=True, expires_at=deadline)
    return finding


def _get_outcome(gate: Gate, review: _ItemReview) -> GateOutcome:
    version, problems = review.step.to, review.problems
    if not problems:
        return GateOutcome(
            GateVerdict.PASS,
            f"{version}: Every commit came through an independently approved pull request.",
        )
    verdict, default_remedy = gate.failure_verdict, ""
    if verdict != GateVerdict.WARN:
        verdict = GateVerdict.FAIL if review.has_failed else GateVerdict.INCONCLUSIVE
        default_remedy = (
            "Ask someone who is not involved to review the commits and waive this gate."
        )
    messages = [
        f"{problem.label.removesuffix('.')} ({commit[:8]})." if commit else problem.label
        for commit, problem in problems[:_MAX_NAMED]
    ]
    if problems[_MAX_NAMED:]:
        messages.append(f"There are {len(problems)} problems in total.")
    if error := review.source.connection_error:
        messages.append(f"The connection to the repository failed: {error}")
    remedy = next((REMEDIES[problem] for _, problem in problems if problem in REMEDIES), "")
    return GateOutcome(
        verdict,
        f"{version}: {' '.join(messages)}",
        remedy or gate.satisfied_by or default_remedy,
        details={f"{problem.value} {commit or version.commit}": 1 for commit, problem in problems},
    )


def _keep_warning(finding: GateFinding, approved: Statement | None) -> GateFinding:
    """The verdict is part of the statement, and good news must not invalidate an approval."""
    if approved is None or finding.outcome.outcome != GateVerdict.PASS:
        return finding
    message = f"{finding.outcome.message} This gate had a warning at the first approval."
    warning = finding._replace(outcome=GateOutcome(GateVerdict.WARN, message))
    return warning if warning.statement_entry in approved.document["gates"] else finding


def _summarize(reviews: Sequence[_ItemReview], *, is_complete: bool) -> dict[str, Any]:
    problems = dict.fromkeys(problem for review in reviews for problem in review.problems)
    pulls = {
        (row.number, row.url) for review in reviews for row in review.source.merges if row.number
    }
    status = "passed" if reviews and is_complete else "not_checked"
    if problems:
        status = "failed" if any(review.has_failed for review in reviews) else "inconclusive"
    return {
        "status": status,
        "reviewers": sorted({pk for review in reviews for pk in review.reviewers}),
        "pull_requests": [{"number": number, "url": url} for number, url in sorted(pulls)],
        "problems": [
            {"commit": commit, "code": row.value, "message": row.label} for commit, row in problems
        ],
        "lookups": [review.source.lookup for review in reviews if review.source.lookup],
    }
