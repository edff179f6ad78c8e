"""The code review gate. It reads what a worker has stored from the Git provider (docs/adr/0043)."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from releases.contents.code_reviews import (
    FAILURES,
    RECORDED_LABELS,
    REMEDIES,
    Merge,
    ReviewedRange,
    ReviewProblem,
)
from releases.contents.source_ranges import affects_artifact
from releases.contents.version_changes import VersionChange
from releases.context.change import ChangeContext
from releases.context.loaders.code_reviewers import ReviewerMatcher
from releases.context.loaders.provider_authors import LOOKUP_TIMEOUT
from releases.gates import Gate, GateOutcome
from releases.gates.layout import GateLayout
from releases.models import ReleaseItem, Statement
from releases.reasons import Blocker
from releases.reasons.reason import Actor
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict

_MAX_NAMED: Final = 3
_SETUP_PROBLEMS: Final = REMEDIES.keys() - {ReviewProblem.UNKNOWN_DIRECTOR, ReviewProblem.PENDING}


@dataclass
class _ItemReview:
    step: VersionChange
    source: ReviewedRange
    reviewers: set[int] = field(default_factory=set)
    authors: set[int] = field(default_factory=set)
    exempt: list[Merge] = field(default_factory=list)
    problems: list[tuple[str, ReviewProblem]] = field(default_factory=list)
    """Each with its commit, which is empty for a problem of the whole range."""

    @property
    def main_problem(self) -> ReviewProblem:
        """The first problem that has a remedy, or else the first."""
        return min((problem for _, problem in self.problems), key=lambda row: row not in REMEDIES)

    @property
    def pull_requests(self) -> dict[str, Merge]:
        """Those with a problem, by commit."""
        commits = {commit for commit, _ in self.problems}
        return {
            row.commit: row for row in self.source.merges if row.number and row.commit in commits
        }

    @property
    def has_failed(self) -> bool:
        return any(problem in FAILURES for _, problem in self.problems)


def evaluate_code_review(
    context: ChangeContext,
) -> tuple[list[GateFinding], dict[str, Any] | None, set[int]]:
    """Return the findings, ``ChangeRequest.code_review`` and the authors of unreviewed pull requests."""
    gates = [gate for gate in context.gates.definitions if gate.code_review]
    if not gates:
        return [], None, set()
    selected = {row.step.to.pk: row for row in _select_merges(context)}
    matcher = context.gates.reviewer_matcher
    findings: list[GateFinding] = []
    checked: list[_ItemReview] = []
    for gate in gates:
        items = {
            item.artifact_version_id: item
            for item, data in context.gates.items
            if gate.applies_to.includes(data)
        }
        reviews = {
            pk: _check_merges(row, gate, matcher) for pk, row in selected.items() if pk in items
        }
        checked += reviews.values()
        findings += [
            _keep_warning(
                _build_finding(context, gate, item, reviews.get(pk)), context.approved_statement
            )
            for pk, item in items.items()
        ] or [GateFinding(gate.name, None, GateOutcome.not_applicable(), None)]
    authors = {pk for review in checked for pk in review.authors}
    summary = _summarize(checked, is_complete=all(row.pk in selected for row in context.changed))
    lookups = [row.source.lookup for row in selected.values() if row.source.lookup]
    return findings, summary | {"lookups": lookups, "authors": sorted(authors)}, authors


def _check_merges(selected: _ItemReview, gate: Gate, matcher: ReviewerMatcher) -> _ItemReview:
    review = _ItemReview(selected.step, selected.source, problems=list(selected.problems))
    for merge in review.source.merges:
        result = matcher.find_reviewers(merge)
        if isinstance(result, set):
            review.reviewers |= result
        elif matcher.is_allowed_push(merge, gate):
            review.exempt.append(merge)
        else:
            review.problems.append((merge.commit, result))
            review.authors |= matcher.find_authors(merge)
    return review


def _select_merges(context: ChangeContext) -> Iterator[_ItemReview]:
    is_enforced = not context.change_request.is_report_only
    for step, source in context.gates.code_reviews.ranges:
        merges = [
            merge for merge in source.merges if affects_artifact(merge, step.to, context.project)
        ]
        problem = source.problem or (None if merges else ReviewProblem.NO_COMMITS)
        if not problem and is_enforced and any(row.report_only for row in step.present):
            problem = ReviewProblem.REPORT_ONLY_BASE
        if step.changes_content or problem not in {ReviewProblem.CLAIMED, ReviewProblem.NO_COMMITS}:
            yield _ItemReview(
                step, source._replace(merges=merges), problems=[("", problem)] if problem else []
            )


def _build_finding(
    context: ChangeContext, gate: Gate, item: ReleaseItem, review: _ItemReview | None
) -> GateFinding:
    if review is None:
        outcome = GateOutcome.not_applicable("This content ran in this environment before.")
        return GateFinding(gate.name, item, outcome, None)
    finding = GateFinding(gate.name, item, _get_outcome(gate, review), None)
    if review.source.accepts_other_branch:
        finding = finding.with_params(accepts_other_branch=True)
    if review.problems:
        urls = [merge.url for merge in review.pull_requests.values() if merge.url]
        finding = finding.with_params(
            review_problem=review.main_problem.value, pull_requests=urls[:_MAX_NAMED]
        )
        if review.main_problem in _SETUP_PROBLEMS:
            finding = finding._replace(actor=Actor.PROJECT_MANAGER)
        if review.main_problem == ReviewProblem.PROVIDER_ERROR:
            finding = finding._replace(code=Blocker.GATE_SOURCE_UNAVAILABLE)
    starts = [
        context.change_request.requested_at,
        *(row.since for row in review.step.present if row.since),
    ]
    deadline = max(starts) + LOOKUP_TIMEOUT
    if review.source.problem == ReviewProblem.PENDING and context.at < deadline:
        return finding._replace(is_pending=True, expires_at=deadline)
    return finding


def _get_outcome(gate: Gate, review: _ItemReview) -> GateOutcome:
    version, problems = review.step.to, review.problems
    if not problems:
        bots = " or from an allowed bot" if review.exempt else ""
        return GateOutcome.for_item(
            version,
            GateVerdict.PASS,
            f"Every commit came through an independently approved pull request{bots}.",
        )
    verdict, default_remedy = gate.failure_verdict, ""
    if verdict != GateVerdict.WARN:
        verdict = GateVerdict.FAIL if review.has_failed else GateVerdict.INCONCLUSIVE
        default_remedy = (
            "Ask someone who is not involved to review the commits and waive this gate."
        )
    notes = [f"There are {len(problems)} problems in total."] if problems[_MAX_NAMED:] else []
    if error := review.source.connection_error:
        notes.append(f"The connection to the repository failed: {error}")
    recorded, shown = [], []
    for commit, problem in problems[:_MAX_NAMED]:
        pull = review.pull_requests.get(commit)
        place = f"pull request #{pull.number}, {commit[:8]}" if pull else commit[:8]
        recorded.append(_locate(RECORDED_LABELS.get(problem, problem.label), commit[:8]))
        shown.append(_locate(problem.label, place))
    explanation = " ".join([*shown, *notes])
    return GateOutcome(
        verdict,
        f"{version}: {' '.join([*recorded, *notes])}",
        REMEDIES.get(review.main_problem) or gate.satisfied_by or default_remedy,
        details={f"{problem.value} {commit or version.commit}": 1 for commit, problem in problems},
        explanation=f"{version}: {explanation}",
        layout=GateLayout(explanation),
    )


def _locate(label: str, place: str) -> str:
    return f"{label.removesuffix('.')} ({place})." if place else label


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
    exempt = {row.commit: row.pushed_by for review in reviews for row in review.exempt}
    status = "passed" if reviews and is_complete else "not_checked"
    if problems:
        status = "failed" if any(review.has_failed for review in reviews) else "inconclusive"
    return {
        "status": status,
        "reviewers": sorted({pk for review in reviews for pk in review.reviewers}),
        "pull_requests": [{"number": number, "url": url} for number, url in sorted(pulls)],
        "exempt_commits": [{"commit": commit, "bot": bot} for commit, bot in exempt.items()],
        "problems": [
            {"commit": commit, "code": row.value, "message": row.label} for commit, row in problems
        ],
    }
