"""Combine an environment's own policy with baseline policies. The result is at least as strict as each."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from catalog.accounts.authentication_methods import ReauthenticationRequirement
from releases.policy.document.document import (
    ApprovalRule,
    EmergencyRules,
    Policy,
    PromotionRequirement,
    UnknownAuthorsAction,
)

BASELINE_NAME_SEPARATOR: Final = "/"
"""The schema does not allow it in names, so a policy cannot shadow a baseline's gate or rule."""


def is_baseline_name(name: str) -> bool:
    """Return whether the name of a gate or approval rule comes from a baseline."""
    return BASELINE_NAME_SEPARATOR in name


def get_layer_name(gate: str) -> str:
    """Return the baseline that a gate comes from, or an empty string for the environment's own policy."""
    return gate.rpartition(BASELINE_NAME_SEPARATOR)[0]


def prefix_with_baseline_name(name: str, policy: Policy) -> Policy:
    """Return the policy with its gates and rules named `<name>/<gate or rule>`."""
    prefix = f"{name}{BASELINE_NAME_SEPARATOR}"

    def title(own_title: str, own_name: str) -> str:
        return f"{own_title or own_name} (baseline {name})"

    def rules(originals: Sequence[ApprovalRule]) -> tuple[ApprovalRule, ...]:
        return tuple(
            replace(
                rule,
                name=prefix + rule.name,
                title=title(rule.title, rule.name),
                when=rule.when
                and replace(rule.when, gates=tuple(prefix + gate for gate in rule.when.gates)),
            )
            for rule in originals
        )

    return replace(
        policy,
        gates=tuple(
            replace(gate, name=prefix + gate.name, title=title(gate.title, gate.name))
            for gate in policy.gates
        ),
        approvals=rules(policy.approvals),
        emergency=replace(
            policy.emergency, approvals=rules(policy.for_change_kind("emergency").approvals)
        ),
        rollback=rules(policy.for_change_kind("rollback").approvals),
        standard=policy.standard
        and replace(
            policy.standard, checked_by=tuple(prefix + gate for gate in policy.standard.checked_by)
        ),
        requires=PromotionRequirement(),
        baseline_requires=(replace(policy.requires, prefix=prefix),),
    )


def combine_policies(policies: Sequence[Policy]) -> Policy:
    """Return one policy with the gates and rules of all, and the shortest of each time limit.

    The result has no `standard`, `immediate` or `skip_prerequisites`: each exempts from one policy only.
    """
    return Policy(
        gates=tuple(gate for policy in policies for gate in policy.gates),
        approvals=combine_rules(policy.approvals for policy in policies),
        baseline_requires=tuple(
            requires for policy in policies for requires in policy.promotion_requirements
        ),
        unknown_authors=UnknownAuthorsAction.strictest(
            {policy.unknown_authors for policy in policies}
        ),
        cross_review=all(policy.cross_review for policy in policies),
        reauthentication=_strictest({policy.reauthentication for policy in policies}),
        approval_ttl_hours=_shortest(policy.approval_ttl_hours for policy in policies),
        request_ttl_hours=_shortest(policy.request_ttl_hours for policy in policies),
        missed_start_hours=_shortest(policy.missed_start_hours for policy in policies),
        newer_supersedes=any(policy.newer_supersedes for policy in policies),
        emergency=EmergencyRules(
            approvals=combine_rules(
                policy.for_change_kind("emergency").approvals for policy in policies
            ),
            review_within_hours=min(policy.emergency.review_within_hours for policy in policies),
            needs_incident=any(policy.emergency.needs_incident for policy in policies),
        ),
        rollback=combine_rules(policy.for_change_kind("rollback").approvals for policy in policies),
        rolls_back_automatically=any(policy.rolls_back_automatically for policy in policies),
    )


def combine_rules(rule_sets: Iterable[Sequence[ApprovalRule]]) -> tuple[ApprovalRule, ...]:
    """Return the rules of several policies.

    Rules of different policies that name the same approvers become one rule with the larger count. Without
    this, a project that uses the same preset as the baseline would need twice the approvers.
    """
    combined: list[ApprovalRule] = []
    for rules in rule_sets:
        unmatched = list(range(len(combined)))
        for rule in rules:
            index = next((i for i in unmatched if _same_approvers(combined[i], rule)), None)
            if index is None:
                combined.append(rule)
            else:
                unmatched.remove(index)
                combined[index] = _merge(combined[index], rule)
    return tuple(combined)


def _merge(first: ApprovalRule, second: ApprovalRule) -> ApprovalRule:
    return replace(
        first,
        required=max(first.required, second.required),
        is_fallback=first.is_fallback or second.is_fallback,
        reason=first.reason or second.reason,
        scope=(*first.scope, *second.scope) if first.scope and second.scope else (),
    )


def _same_approvers(first: ApprovalRule, second: ApprovalRule) -> bool:
    return first.when == second.when and all(
        set(getattr(first, field)) == set(getattr(second, field))
        for field in ("roles", "teams", "users", "model_risk_tiers")
    )


def _strictest(
    requirements: set[ReauthenticationRequirement | None],
) -> ReauthenticationRequirement | None:
    order = (ReauthenticationRequirement.PASSKEY, ReauthenticationRequirement.ANY)
    return next((requirement for requirement in order if requirement in requirements), None)


def _shortest(hours: Iterable[int | None]) -> int | None:
    return min(filter(None, hours), default=None)
