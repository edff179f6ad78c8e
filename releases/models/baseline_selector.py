"""The scope of a baseline policy."""

from collections.abc import Iterable
from typing import NamedTuple, Self

from django.template.defaultfilters import pluralize

from catalog.models.project import Environment, EnvironmentQuerySet, RiskTier, Tier


class EnvironmentSelector(NamedTuple):
    """Selects the environments that match all three criteria. An empty criterion matches everything."""

    tiers: frozenset[str]
    risk_tiers: frozenset[str]
    project_ids: frozenset[int]

    @classmethod
    def of(
        cls, tiers: Iterable[str], risk_tiers: Iterable[str], project_ids: Iterable[int]
    ) -> Self:
        """Build a selector from lists."""
        return cls(frozenset(tiers), frozenset(risk_tiers), frozenset(project_ids))

    def matches(self, tier: str, risk_tier: str, project_id: int) -> bool:
        """Return whether an environment with these values is selected."""
        values = (tier, risk_tier, project_id)
        return all(
            not allowed or value in allowed for allowed, value in zip(self, values, strict=True)
        )

    def includes(self, other: EnvironmentSelector) -> bool:
        """Return whether this selects every environment, present or future, that `other` selects."""
        return all(
            not ours or (theirs and theirs <= ours)
            for ours, theirs in zip(self, other, strict=True)
        )

    def describe(self) -> str:
        """Return a description of the scope, without naming projects."""
        tiers = " and ".join(tier for tier in Tier.values if tier in self.tiers) or "all"
        count = len(self.project_ids)
        projects = f"{count} selected project{pluralize(count)}" if count else "all projects"
        risks = " or ".join(risk for risk in RiskTier.values if risk in self.risk_tiers)
        return f"{tiers} environments in {projects}" + (
            f" in the {risks} risk tier" if risks else ""
        )

    def environments(self) -> EnvironmentQuerySet:
        """Return the selected environments, including retired ones."""
        lookups = ("tier__in", "project__risk_tier__in", "project__in")
        return Environment.objects.filter(
            **{lookup: allowed for lookup, allowed in zip(lookups, self, strict=True) if allowed}
        )
