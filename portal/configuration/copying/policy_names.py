"""Find the names in shared policies that mean nothing in a copy."""

from collections.abc import Iterator

from catalog.models import Environment, Project
from releases.gates.tokens import tokenize_expression
from releases.policy.baselines.effective import get_effective_policies


def find_policy_warnings(source: Project, environments: list[Environment]) -> Iterator[str]:
    """Warn about required environments that are not copied, and gates written for the source."""
    names = {name for environment in environments for name in environment.names}
    own_names = {source.slug, *source.artifacts.values_list("name", flat=True)}
    policies = get_effective_policies(environments)
    for environment in environments:
        policy = policies[environment.pk].policy
        if policy is None:
            continue
        required = {name for row in policy.promotion_requirements for name in row.verified_in}
        for name in sorted(required - names):
            yield (
                f"The policy of {environment.name} requires a deployment to {name}, which the copies "
                "do not have. Add that environment to them, or activate another policy."
            )
        for gate in policy.gates:
            tokens = tokenize_expression(gate.expression)
            strings = {token.text.strip("\"'") for token in tokens if token.kind == "string"}
            patterns = {
                name
                for name in gate.applies_to.artifacts
                if name in own_names or source.slug in name
            }
            if used := sorted(strings & own_names | patterns):
                yield (
                    f"The gate {gate.name} in {environment.name} names {', '.join(used)}. Check that "
                    "it also applies to the copies."
                )
