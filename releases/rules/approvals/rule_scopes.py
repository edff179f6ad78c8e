"""Find whose work each conditional approval rule covers. Under cross review, only they are left out of it."""

from collections.abc import Iterable

from releases.approvals.eligibility import EligibleApprovers
from releases.context.change import ChangeContext
from releases.policy.document import ApprovalRule
from releases.rules.approvals.requirement import ApprovalRequirement
from releases.rules.gates.stage import GateCheck


def find_rule_scopes(
    context: ChangeContext,
    gates: GateCheck,
    requirement: ApprovalRequirement,
    approvers: EligibleApprovers,
) -> dict[str, frozenset[int]]:
    """Return rule name → the authors of what it matches. A rule that is missing covers every author."""
    rules = requirement.policy.approvals if requirement.policy else ()
    members = {pk for rule in rules for pk in approvers.eligible(rule.name)}
    authors = {author for author, group in approvers.authors.items() if group & members}
    if not authors:
        return {}
    scopes = {}
    for rule in rules:
        if (matched := _find_authors(context, rule)) is not None:
            scopes[rule.name] = matched
    # Only the gates or the risks revealed these authors, so they may have written any part.
    unplaced = authors - context.people.authors.known.keys()
    if len(scopes) == len(rules):
        uncovered = authors.difference(*scopes.values())
        unplaced |= uncovered - _get_reviewed(context, gates, requirement, uncovered)
    return {name: scope | unplaced for name, scope in scopes.items()}


def _find_authors(context: ChangeContext, rule: ApprovalRule) -> frozenset[int] | None:
    authors: set[int] = set()
    for condition in rule.scope:
        matched = context.people.get_authors_matching(condition)
        if matched is None:
            return None
        authors |= matched
    return frozenset(authors) if rule.scope else None


def _get_reviewed(
    context: ChangeContext,
    gates: GateCheck,
    requirement: ApprovalRequirement,
    authors: Iterable[int],
) -> set[int]:
    """Return the authors whose work someone else approved in pull requests. A serious risk ends that."""
    has_passed = gates.code_review is not None and gates.code_review["status"] == "passed"
    has_serious_risk = any(risk.findings for risk in requirement.risks.introduced)
    if not has_passed or has_serious_risk or context.changes_values:
        return set()
    return set(authors) - context.people.authors.other_roles.keys()
