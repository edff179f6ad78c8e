"""Load the data that finding detectors need."""

from catalog.models import Environment
from deployments.executors.kubernetes.place import SIDECARS
from deployments.findings.situation import Situation
from deployments.models import Target, WorkloadBinding
from deployments.observation.mirror import Observation
from deployments.running import runs_in


def situation_in(environment: Environment, target: Target, observation: Observation) -> Situation:
    """Return the detection context for an environment. Runs three queries."""
    bindings = WorkloadBinding.objects.filter(target=target).select_related("artifact")
    others = WorkloadBinding.objects.filter(
        target__cluster=target.cluster_id, target__namespace=target.namespace
    ).exclude(target=target)
    return Situation(
        environment=environment,
        bindings=list(bindings),
        approved=runs_in(environment.pk).by_artifact,
        observation=observation,
        elsewhere=frozenset(others.values_list("workload_kind", "workload", "container")),
        sidecars=tuple(str(SIDECARS.of(target)).replace(",", " ").split()),
    )
