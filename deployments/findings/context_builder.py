"""Load the data that finding detectors need."""

from catalog.models import Environment
from deployments.findings.context import DetectionContext
from deployments.findings.sidecars import get_allowed_sidecars
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.deployment_jobs import get_deployed_test_images, get_deployment_jobs
from deployments.models import Target, WorkloadBinding
from deployments.observation.cache import NamespaceObservation


def build_detection_context(
    environment: Environment, target: Target, observation: NamespaceObservation
) -> DetectionContext:
    """Return the detection context for an environment. Runs one query for each part."""
    bindings = WorkloadBinding.objects.filter(target=target).select_related("artifact")
    others = WorkloadBinding.objects.filter(
        target__cluster=target.cluster_id,
        target__namespace=target.namespace,
        target__environment__project=environment.project_id,
    ).exclude(target=target)
    state = get_deployed_state(environment.pk)
    return DetectionContext(
        environment=environment,
        bindings=list(bindings),
        approved=state.by_artifact,
        state=state,
        observation=observation,
        bound_by_other_targets=frozenset(
            others.values_list("workload_kind", "workload", "container")
        ),
        deployment_jobs=get_deployment_jobs(environment.pk),
        test_images=get_deployed_test_images(environment.pk),
        sidecars=get_allowed_sidecars(target),
    )
