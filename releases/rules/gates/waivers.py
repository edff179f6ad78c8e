"""Apply waivers: a waived gate keeps its message, and passes until the waiver ends.

A waiver covers the violations that its author saw (``releases.gates.violations``) and no others. It does not
count if its author is involved in the change, except a commit author's confirmed one under cross review. Both
are checked at every evaluation, because new evidence arrives and a waiver for an artifact version also
applies to later requests.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from datetime import datetime
from functools import cache, partial
from typing import Final

from releases.approvals.duties.involvement import ChangeInvolvement
from releases.context.change import ChangeContext
from releases.gates.violations import Violations, find_unwaived_violations
from releases.models import Waiver
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.rules.gates.policy_gates import evaluate_gates_in_past
from releases.states import GateVerdict

type PastFindings = Callable[[datetime], Sequence[GateFinding]]

_MAX_NAMED: Final = 5

NON_WAIVABLE_GATES: Final = frozenset({KNOWN_AUTHORS_GATE})
"""Separation of duties depends on this gate. A policy may allow unknown authors instead."""

_REWORDED_PHRASES: Final = {
    " serves in ": " is deployed in ",
    ", the rule is at ": ", the requirement is at ",
    "; wanted: ": "; required: ",
    "Nobody measured ": "No value was reported for ",
    "nothing is known of how it was trained": "it has no training record",
    "is said to be the commit, and is none": "is not a valid commit hash",
    "Nobody says from which commit it was made": "No source commit is recorded",
    "changes that are in no commit": "uncommitted changes",
    "Nobody says whether the working copy had changes of its own": (
        "The state of the working copy is not recorded"
    ),
    "Nobody says on which data it was trained": "No training data is recorded",
    ", such as MLflow's own over the first rows": " (MLflow's default covers only the first rows)",
    "nobody knows whether they say what to install": "its dependencies are unknown",
    "No file beside the model says what to install": "The model has no file that declares its dependencies",
    "Nobody says in which image it was trained": "No training image is recorded",
}
"""Phrases of 0.2.0's comparison and reproducibility messages in ``Waiver.found``, and their current form."""


def apply_waivers(
    context: ChangeContext,
    findings: Sequence[GateFinding],
    involvement: ChangeInvolvement,
    past_findings: PastFindings | None = None,
) -> list[GateFinding]:
    """Return the findings with the covered ones marked as waived.

    Args:
        past_findings: replaces the evaluation at an earlier time, for waivers without a stored scope.
    """
    blocking = [finding for finding in findings if not finding.is_passing]
    if not blocking:
        return list(findings)
    waivers = [
        waiver
        for waiver in (*context.gates.waivers, *_find_source_waivers(context, blocking))
        if not (
            involvement.without_cross_reviewers() if waiver.confirmed_by_id else involvement
        ).reason(waiver.waived_by_id, waiver.waived_at)
    ]
    past = cache(past_findings or partial(evaluate_gates_in_past, context))
    results = [row if row.is_passing else _apply_waiver(row, waivers, past) for row in findings]
    return [
        row._replace(outcome=row.unless_waived) if row.unless_waived and not row.waiver else row
        for row in results
    ]


def build_waiver_scope(findings: Iterable[GateFinding]) -> dict[str, Violations]:
    """Return ``Waiver.scope`` for a waiver that accepts these findings of one gate."""
    return {_subject(finding): finding.violations for finding in findings}


def covers_finding(context: ChangeContext, waiver: Waiver, finding: GateFinding) -> bool:
    """Return whether the waiver's author saw all of it, whether or not the waiver still applies."""
    accepted = _get_accepted_violations(waiver, finding, partial(evaluate_gates_in_past, context))
    accepted = accepted or (waiver.scope or {}).get(
        "release", {}
    )  # of a composed rollback's source
    return not find_unwaived_violations(finding.violations, accepted)


def _subject(finding: GateFinding) -> str:
    return str(finding.item.artifact_version_id) if finding.item else "release"


def _find_source_waivers(
    context: ChangeContext, blocking: Sequence[GateFinding]
) -> Iterator[Waiver]:
    """Yield the waivers of a composed rollback's source requests, limited to the items from each."""
    sources = {request.pk: pk for pk, request in context.past.source_requests.items()}
    for waiver in map(copy, context.gates.source_waivers):
        scope = waiver.scope or {}
        waiver.scope = {
            _subject(finding): scope.get(_subject(finding), scope.get("release", {}))
            for finding in blocking
            if finding.item and finding.item.source_id == sources[waiver.change_request_id]
        }
        if waiver.scope:
            yield waiver


def _apply_waiver(
    finding: GateFinding, waivers: Sequence[Waiver], past: PastFindings
) -> GateFinding:
    """Apply the longest-lasting waiver that covers the finding, or report what is not covered."""
    version = finding.item.artifact_version_id if finding.item else None
    uncovered = {
        waiver: find_unwaived_violations(
            finding.violations, _get_accepted_violations(waiver, finding, past)
        )
        for waiver in waivers
        if waiver.gate == finding.gate and waiver.artifact_version_id in {None, version}
    }
    if not uncovered or finding.gate in NON_WAIVABLE_GATES:
        return finding
    waiver = min(uncovered, key=lambda candidate: len(uncovered[candidate]))
    if names := uncovered[waiver]:
        more = f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
        advice = (
            f"{finding.outcome.satisfied_by} Waiver {waiver.pk} does not cover what is new or worse since "
            f"it was granted: {'; '.join(names[:_MAX_NAMED]).rstrip('.')}{more}. "
            "Fix it, or waive the gate again."
        )
        outcome = replace(finding.outcome, satisfied_by=advice.strip())
        return finding._replace(outcome=outcome, exceeds_waiver=True)
    ends = [waiver.expires_at, finding.expires_at]
    return finding._replace(
        outcome=replace(finding.outcome, outcome=GateVerdict.WAIVED),
        waiver=waiver,
        waived_outcome=finding.outcome.outcome,
        expires_at=min(end for end in ends if end is not None),
    )


def _get_accepted_violations(
    waiver: Waiver, finding: GateFinding, past: PastFindings
) -> Violations:
    """Return the violations of this finding's subject that the waiver's author saw."""
    scope = waiver.scope
    if scope is None:  # granted before waivers stored their scope
        scope = build_waiver_scope(
            past_finding
            for past_finding in past(waiver.waived_at)
            if past_finding.gate == waiver.gate
        )
    if scope:
        return scope.get(_subject(finding), {})
    # The gate cannot be evaluated for the past. The waiver applies while nothing new is visible.
    has_new_reports = any(row.added_at > waiver.waived_at for row in finding.sources)
    is_unchanged = finding.outcome.message == _update_wording(waiver.found) or (
        finding.outcome.outcome == waiver.outcome and not has_new_reports
    )
    return finding.violations if is_unchanged else {}


def _update_wording(message: str) -> str:
    for old, new in _REWORDED_PHRASES.items():
        message = message.replace(old, new)
    return message
