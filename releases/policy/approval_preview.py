"""Describe who must approve a change request before it is submitted."""

from collections.abc import Iterable, Mapping
from typing import Any

from common.text_lists import join_with_and
from releases.models import ChangeKind, PolicyActivation
from releases.policy.baselines.effective import EffectivePolicy, parse_baseline
from releases.policy.document import ApprovalRule, Policy
from releases.policy.document.descriptions import describe_condition


def describe_required_approvals(
    activation: PolicyActivation | None, baselines: Iterable[Mapping[str, Any]], kind: ChangeKind
) -> str:
    """Return the approval rules for this kind of change as a message. Runs no queries.

    Args:
        activation: the environment's active policy, with its version loaded.
        baselines: the result of ``filter_applicable_summaries``.
    """
    effective = parse_loaded_policies(activation, baselines)
    if effective.own is None or effective.policy is None:
        return "No policy is active, so the request will be blocked."
    if rules := effective.policy.for_change_kind(kind).approvals:
        is_conditional = kind == ChangeKind.PROMOTION and any(
            layer.standard for layer in effective.layers.values()
        )
        exception = ", unless it is a standard change" if is_conditional else ""
        if kind == ChangeKind.ROLLBACK and effective.own.immediate_rollback:
            exception = ", unless it is an immediate rollback"
        return f"Needs approval from {_format_rules(rules)}{exception}."
    if rules := effective.policy.approvals:
        return f"Normally needs no approval. Exceptions need approval from {_format_rules(rules)}."
    return "The policy requires no approval."


def parse_loaded_policies(
    activation: PolicyActivation | None, baselines: Iterable[Mapping[str, Any]]
) -> EffectivePolicy:
    return EffectivePolicy(
        own=Policy.from_document(activation.policy_version.document) if activation else None,
        baselines={
            row["name"]: parse_baseline(row["document"], is_limited=row["only_matching_rules"])
            for row in baselines
        },
    )


def _format_rules(rules: Iterable[ApprovalRule]) -> str:
    return join_with_and([_format_rule(rule) for rule in rules])


def _format_rule(rule: ApprovalRule) -> str:
    details = [f"{rule.required} approvals"] if rule.required > 1 else []
    if rule.model_risk_tiers:
        details.append(f"for models in the {' or '.join(rule.model_risk_tiers)} risk tier")
    if rule.when:
        details.append(describe_condition(rule.when))
    title = rule.title or rule.name
    return f"{title} ({', '.join(details)})" if details else title
