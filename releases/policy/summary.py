"""A policy as the reviewer of a configuration change sees it."""

from collections.abc import Mapping
from typing import Any

from releases.models import ChangeKind
from releases.policy.document import Policy
from releases.policy.document.descriptions import describe_condition


def summarize_for_review(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document with the approvals that each kind of change needs.

    In the document alone, adding ``"rollback": {"approvals": []}`` looks harmless, although it removes all
    approvers from rollbacks.
    """
    policy = Policy.from_document(document)
    required = {
        kind: ", ".join(
            f"{rule.required} of {rule.name}"
            + (f" ({describe_condition(rule.when)})" if rule.when else "")
            for rule in policy.for_change_kind(kind).approvals
        )
        or "no approval required"
        for kind in ChangeKind.values
    }
    if immediate := policy.immediate_rollback:
        required["immediate rollback"] = f"no approval required for {', '.join(immediate.roles)}"
    if policy.approvals and all(rule.when for rule in policy.approvals):
        covered = sorted(
            {
                value
                for rule in policy.approvals
                if rule.when
                for name, value in rule.when.terms
                if name != "gates"
            }
        )
        required["all rules apply to"] = (
            f"changes to anything but {', '.join(covered)}" if covered else "every change"
        )
    return {
        "required approvals": required,
        **document,
        "gates": [*map(_list_metrics, document["gates"])],
    }


def _list_metrics(gate: Mapping[str, Any]) -> Mapping[str, Any]:
    """Name each metric, so that its limits are compared one by one."""
    if "compare" not in gate:
        return gate
    metrics = {
        f"{number}. {row['metric']}": row
        for number, row in enumerate(gate["compare"]["metrics"], 1)
    }
    return {**gate, "compare": {**gate["compare"], "metrics": metrics}}
