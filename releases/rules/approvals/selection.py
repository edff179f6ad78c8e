"""Select a change's approval rules from the environment's policy and from each baseline."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from releases.context.change import ChangeContext
from releases.policy.document import ApprovalRule, Policy
from releases.policy.document.combine import combine_rules
from releases.policy.standard_change_result import StandardChangeResult
from releases.reasons import ApprovalNeed, Reason
from releases.rules.approvals.conditions import apply_conditions
from releases.rules.approvals.standard_changes import classify_standard_change
from releases.rules.gates.gate_finding import GateFinding


def select_approval_rules(
    context: ChangeContext,
    policy: Policy,
    gates: Sequence[GateFinding],
    objections: Sequence[Reason],
    exempt: Collection[str] = (),
) -> tuple[Policy, StandardChangeResult | None]:
    """Return the policy with the rules that apply, and the change's classification.

    Conditions and `standard` sections affect only the rules of their own document.

    Args:
        exempt: the layers whose rules an immediate rollback skips.
    """
    layers = context.effective.layers
    results: dict[str, StandardChangeResult] = {}
    selected: dict[str, list[ApprovalRule]] = {}
    for name, layer in layers.items():
        if layer.standard:
            result = classify_standard_change(context, layer.standard, gates)
            results[name] = replace(
                result, reasons=tuple(dict.fromkeys([*result.reasons, *objections]))
            )
        is_standard = name in results and results[name].is_standard
        selected[name] = apply_conditions(
            context, gates, layer.for_change_kind(context.kind).approvals, is_standard=is_standard
        )
    rules = combine_rules(rows for name, rows in selected.items() if name not in exempt)
    # A baseline that is limited to its matching rules never replaces the project's approvers.
    if objections and not any(rule.is_fallback for rule in rules):
        rules = combine_rules(
            (name not in exempt and selected[name])
            or apply_conditions(context, gates, row.approvals)
            for name, row in layers.items()
        )
    standard = _combine_results(results, selected) if results else None
    return replace(policy, approvals=rules), standard


def _combine_results(
    results: Mapping[str, StandardChangeResult], selected: Mapping[str, Sequence[ApprovalRule]]
) -> StandardChangeResult:
    """The change is reported as standard only if no rule remains."""
    against: list[Reason] = []
    for name, rules in selected.items():
        if rules and name in results:
            against += [
                _attribute_to_baseline(row, name) if name else row for row in results[name].reasons
            ]
            if results[name].is_standard:  # without the paths, because statements are permanent
                against.append(ApprovalNeed.RULE_CONDITION())
        elif rules and not any(rule.is_fallback for rule in rules):
            against.append(ApprovalNeed.RULE_CONDITION())
        elif rules:
            source = f"The baseline {name}" if name else "The environment's policy"
            against.append(
                ApprovalNeed.ALWAYS_REVIEWED(
                    "{source} requires approval for every change.", source=source
                )
            )
    if not against and not any(result.is_standard for result in results.values()):
        against = [reason for result in results.values() for reason in result.reasons]
    return replace(next(iter(results.values())), reasons=tuple(against))


def _attribute_to_baseline(reason: Reason, name: str) -> Reason:
    template = "Baseline {baseline}: " + reason.template
    return replace(reason, template=template, params={**reason.params, "baseline": name})
