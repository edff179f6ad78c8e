"""Additional environments for tests and benchmarks of concurrent deployments."""

from catalog.actions.create_environment import create_environment
from catalog.models import Environment
from releases.actions.activate_policy import activate_policy
from tests import factories


def add_environments(scenario, count: int, prefix: str = "region") -> list[Environment]:
    """Return new environments with staging's policy and no target."""
    admin = factories.admin()
    policy = scenario.staging.policy_activations.get(ended_at=None).policy_version
    environments = []
    for number in range(count):
        name = f"{prefix}-{number}"
        environment = create_environment(scenario.project, name=name, tier="staging", by=admin)
        activate_policy(environment, policy, by=admin)
        environments.append(environment)
    return environments


def add_cluster_environments(
    scenario, api, count: int, prefix: str = "region"
) -> list[Environment]:
    """Return new environments, each with its own namespace in the sandbox cluster."""
    environments = add_environments(scenario, count, prefix)
    for environment in environments:
        api.namespace(environment.name)
        scenario.on_cluster(api.url, environment, namespace=environment.name)
        scenario.bind(environment=environment)
    return environments
