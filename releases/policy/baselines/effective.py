"""The effective policy of an environment: its own policy combined with every baseline that applies.

Read policies through this module. Reading a `PolicyActivation` directly misses the baselines.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, reduce
from operator import or_
from typing import Any, Self

from django.db.models import Q, QuerySet

from catalog.models import Environment
from common.db.compiled_query import compiled_query
from releases.models import BaselinePolicy, ChangeRequest, PolicyActivation, PolicyVersion
from releases.policy.document import Policy, UnknownAuthorsAction
from releases.policy.document.combine import (
    combine_policies,
    prefix_with_baseline_name,
)


@dataclass(frozen=True)
class EffectivePolicy:
    """The policies that govern one environment.

    Attributes:
        own: the environment's own policy. Without one, every change request is blocked.
        baselines: the baseline documents by policy name.
        version: the stored version of `own`.
        baseline_versions: the stored versions of `baselines`.
        protection_required_by: the baselines that require the environment to be protected.
        limited: the names of the baselines that have ``only_matching_rules``.
    """

    own: Policy | None
    baselines: Mapping[str, Policy]
    version: PolicyVersion | None = None
    baseline_versions: tuple[PolicyVersion, ...] = ()
    protection_required_by: tuple[str, ...] = ()
    limited: Collection[str] = ()

    @classmethod
    def of(
        cls,
        version: PolicyVersion | None,
        baselines: Iterable[PolicyVersion],
        limited: Collection[str] = (),
    ) -> Self:
        """Parse stored versions."""
        ordered = tuple(sorted(baselines, key=lambda baseline: baseline.policy.name))
        return cls(
            own=Policy.from_document(version.document) if version else None,
            baselines={
                row.policy.name: parse_baseline(row.document, is_limited=row.policy.name in limited)
                for row in ordered
            },
            version=version,
            baseline_versions=ordered,
            limited=limited,
        )

    def with_baseline(self, baseline: BaselinePolicy) -> Self:
        """Return the policies with this baseline added, or in place of its policy's current one."""
        others = [row for row in self.baseline_versions if row.policy_id != baseline.policy_id]
        name = baseline.policy_version.policy.name
        limited = (
            {*self.limited, name} if baseline.only_matching_rules else {*self.limited} - {name}
        )
        return self.of(self.version, [*others, baseline.policy_version], limited)

    @cached_property
    def policy(self) -> Policy | None:
        """All gates, rules and time limits as one policy; None if there is no policy at all."""
        return combine_policies(list(self.layers.values())) if self.baselines else self.own

    @property
    def always_requires_approval(self) -> bool:
        """Whether every promotion needs an approval, even if it is a standard change."""
        layers = self.layers.values()
        return any(
            layer.for_model_tiers(()).has_approval_rules and not layer.standard for layer in layers
        )

    @property
    def skippable_prerequisites(self) -> set[str]:
        """The gates that an emergency change may skip. Each document decides about its own."""
        layers = [layer for layer in self.layers.values() if layer.emergency.skip_prerequisites]
        return {name for layer in layers for name in layer.promotion_gate_names}

    def for_model_tiers(self, tiers: Collection[str]) -> Self:
        """Return the policies with only the approval rules for a release with models of these tiers."""
        return replace(
            self,
            own=self.own and self.own.for_model_tiers(tiers),
            baselines={name: row.for_model_tiers(tiers) for name, row in self.baselines.items()},
        )

    @cached_property
    def layers(self) -> dict[str, Policy]:
        """The baselines by name, then the environment's own policy under the empty name."""
        layers = {
            name: prefix_with_baseline_name(name, policy) for name, policy in self.baselines.items()
        }
        return layers | ({"": self.own} if self.own else {})


def parse_baseline(document: Mapping[str, Any], *, is_limited: bool) -> Policy:
    """Parse a baseline. One with ``only_matching_rules`` leaves cross review to the project.

    Unless it has its own setting, it also accepts a second approver for an unknown author. It never
    allows such an author, who could be the approver of its rule.
    """
    policy = Policy.from_document(document)
    if not is_limited:
        return policy
    if "unknown_authors" not in document.get("separation_of_duties", {}):
        policy = replace(policy, unknown_authors=UnknownAuthorsAction.SECOND_APPROVER)
    return replace(policy.without_fallback(), cross_review=True)


def get_effective_policy(environment: Environment) -> EffectivePolicy:
    """Return the policies that govern the environment now."""
    return get_effective_policies([environment])[environment.pk]


def get_effective_policies(environments: Sequence[Environment]) -> dict[int, EffectivePolicy]:
    """Return the effective policy by environment id, in two queries if the projects are loaded."""
    activations = _load_activations([environment.pk for environment in environments])
    versions = {activation.environment_id: activation.policy_version for activation in activations}
    active = _load_baselines()
    policies = {}
    for environment in environments:
        rows = [row for row in active if row.applies_to(environment)]
        limited = {row.policy_version.policy.name for row in rows if row.only_matching_rules}
        policies[environment.pk] = replace(
            EffectivePolicy.of(
                versions.get(environment.pk), (row.policy_version for row in rows), limited
            ),
            protection_required_by=tuple(str(row) for row in rows if row.require_protection),
        )
    return policies


@compiled_query("policy_version", "policy_version__policy")
def _load_activations(environments: list[int]) -> QuerySet[PolicyActivation]:
    return PolicyActivation.objects.filter(environment__in=environments, ended_at=None)


@compiled_query("policy_version", "policy_version__policy")
def _load_baselines() -> QuerySet[BaselinePolicy]:
    return BaselinePolicy.objects.active()


def get_evaluated_policy(change_request: ChangeRequest) -> Policy | None:
    """Return the combined policy that the change request was last evaluated against."""
    statement = change_request.statement
    references = statement.document.get("baselines", ()) if statement else ()
    effective = EffectivePolicy.of(
        change_request.policy_version,
        get_referenced_versions(references),
        {entry["name"] for entry in references if entry.get("only_matching_rules")},
    )
    if statement:
        effective = effective.for_model_tiers(
            statement.document.get("model_risk_tiers", {}).values()
        )
    return effective.policy


def get_referenced_versions(references: Iterable[Mapping[str, Any]]) -> Sequence[PolicyVersion]:
    """Return the policy versions that an approval statement refers to."""
    conditions = [Q(policy__name=entry["name"], number=entry["version"]) for entry in references]
    if not conditions:
        return ()
    return list(PolicyVersion.objects.filter(reduce(or_, conditions)).select_related("policy"))
