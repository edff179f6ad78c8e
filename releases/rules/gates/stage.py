"""The first stage of an evaluation: every gate, then exemptions and waivers."""

from typing import Any, NamedTuple

from releases.approvals.duties.involvement import ChangeInvolvement
from releases.context.change import ChangeContext
from releases.rules.gates.code_review import evaluate_code_review
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.rules.gates.imported_content import exempt_imported_content
from releases.rules.gates.known_authors import check_known_authors, resolve_unknown_authors
from releases.rules.gates.policy_gates import evaluate_policy_gates
from releases.rules.gates.prior_verification import (
    check_prior_verification,
    inherit_prior_verification,
)
from releases.rules.gates.recent_state import exempt_recent_state
from releases.rules.gates.report_only_content import exempt_report_only_content
from releases.rules.gates.skipped_prerequisites import skip_prerequisites
from releases.rules.gates.waivers import apply_waivers


class GateCheck(NamedTuple):
    """The gates' results, and what they revealed about people."""

    findings: tuple[GateFinding, ...]
    involvement: ChangeInvolvement
    """With the uploaders of manual evidence and the authors of unreviewed pull requests."""
    code_review: dict[str, Any] | None = None
    needs_two_people: bool = False

    @property
    def unmet(self) -> list[GateFinding]:
        """The gates that would block, if this were not recovery from an incident."""
        return [row for row in self.findings if row.unmet is not None]


def check_gates(context: ChangeContext) -> GateCheck:
    policy, involvement = context.policy, context.people.involvement
    if policy is None:
        return GateCheck((), involvement)
    reviews, code_review, pull_request_authors = evaluate_code_review(context)
    findings = [
        *reviews,
        *evaluate_policy_gates(context),
        *check_prior_verification(context, policy),
        check_known_authors(context, policy),
    ]
    involvement = involvement.with_uploaders(
        user_id for finding in findings for user_id in finding.uploaders
    ).with_pull_request_authors(pull_request_authors, cross_review=policy.cross_review)
    # Each step changes only findings that still block, so the first one that applies is recorded.
    findings = exempt_imported_content(
        context, policy, findings, is_rollback=context.restored is not None
    )
    findings = apply_waivers(context, findings, involvement)
    findings, needs_two_people = resolve_unknown_authors(context, policy, findings)
    findings = _wait_for_provider(context, findings)
    findings = exempt_report_only_content(context, findings)
    findings = inherit_prior_verification(context, policy, findings)
    findings = exempt_recent_state(context, findings, involvement)
    findings = skip_prerequisites(context, findings)
    return GateCheck(tuple(findings), involvement, code_review, needs_two_people)


def _wait_for_provider(context: ChangeContext, findings: list[GateFinding]) -> list[GateFinding]:
    """Keep the request in checking, so that nobody is asked before its authors are known."""
    deadline = context.people.provider.waits_until
    return [
        row._replace(is_pending=True, expires_at=deadline)
        if deadline and row.gate == KNOWN_AUTHORS_GATE
        else row
        for row in findings
    ]
