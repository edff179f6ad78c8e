"""Who added each active gate without a second person."""

from collections.abc import Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, TypeVar

from releases.gates.gate import Gate
from releases.models import BaselinePolicy, PolicyActivation

if TYPE_CHECKING:
    from releases.context.change import ChangeContext

Activation = TypeVar("Activation", PolicyActivation, BaselinePolicy)


def load_gate_authors(context: "ChangeContext") -> dict[str, int]:
    """Return gate name → user ID. An environment's first policy and a weakening have their own review."""
    effective, authors = context.effective, {}
    own = PolicyActivation.objects.filter(environment=context.environment)
    activations = list(own.select_related("policy_version"))
    for gate in effective.own.gates if effective.own else ():
        if (origin := _find_origin(gate, activations)) and origin.is_stricter:
            authors[gate.name] = origin.activated_by_id
    policies = [version.policy for version in effective.baseline_versions]
    baselines = BaselinePolicy.objects.filter(policy__in=policies).select_related("policy_version")
    for policy in policies:
        history = [row for row in baselines if row.policy_id == policy.pk]
        for gate in effective.layers[policy.name].gates:
            if baseline := _find_origin(gate, history):
                authors[gate.name] = baseline.activated_by_id
    return authors


def _find_origin(gate: Gate, newest_first: Sequence[Activation]) -> Activation | None:
    """Return the activation since which the policy has had the gate's expression."""

    def has_gate(activation: Activation) -> bool:
        gates = activation.policy_version.document.get("gates", ())
        return any(row.get("expression") == gate.expression for row in gates)

    return next(reversed(list(takewhile(has_gate, newest_first))), None)
