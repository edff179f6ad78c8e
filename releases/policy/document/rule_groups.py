"""The approval rules that apply together, for summaries that have no particular change in mind."""

from collections.abc import Sequence

from releases.policy.document.document import ApprovalRule


def group_rules_by_condition(rules: Sequence[ApprovalRule]) -> list[tuple[ApprovalRule, ...]]:
    """Return the rules for a change that matches one kind, artifact, path or gate, or none of them."""
    terms = sorted({term for rule in rules if rule.when for term in rule.when.terms})
    groups = (
        tuple(rule for rule in rules if not rule.when or term in rule.when.terms)
        for term in (("", ""), *terms)
    )
    return list(dict.fromkeys(filter(None, groups)))
