"""Add a release's models and prompts to the workloads of a Kubernetes target."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from catalog.models import ArtifactVersion
from deployments.clients.cluster import Workload, WorkloadKind
from deployments.delivery.mentions import find_mentions
from deployments.delivery.plan import Delivery, plan_delivery
from deployments.delivery.references import (
    BoundVariable,
    build_variables,
    select_models,
)
from deployments.delivery.settings import Location
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.live_models import read_live_settings
from deployments.executors.live_workloads import list_live_workloads
from deployments.executors.port import PermanentError
from deployments.models import Target
from releases.state_history.reader import find_deployed_models


def add_variables(
    deployers: list[WorkloadDeployer], versions: Sequence[ArtifactVersion], target: Target
) -> list[WorkloadDeployer]:
    """Return the deployers with their bound variables, and one for each workload without a new image.

    Raises:
        PermanentError: a released version has no usable reference.
    """
    if not target.model_bindings:
        return deployers
    by_name = {deployer.name: deployer for deployer in deployers}
    for variable in build_variables(versions, target):
        binding = variable.binding
        deployer = by_name.get(binding.workload)
        if not isinstance(deployer, ContainerWorkloadDeployer):
            kind = WorkloadKind(binding.workload_kind)
            workload = Workload(target.namespace, binding.workload, kind)
            deployer = ContainerWorkloadDeployer(workload, {}, {}, {}, 1, adopt=True, artifacts=[])
        by_name[binding.workload] = replace(
            deployer,
            variables=[*deployer.variables, variable],
            artifacts=sorted({*deployer.artifacts, binding.artifact_name}),
        )
    for variable in _build_kept_variables(versions, target):
        if isinstance(
            deployer := by_name.get(variable.binding.workload), ContainerWorkloadDeployer
        ):
            kept = [*deployer.kept_variables, variable]
            by_name[deployer.name] = replace(deployer, kept_variables=kept)
    return [by_name[name] for name in sorted(by_name)]


def _build_kept_variables(
    versions: Sequence[ArtifactVersion], target: Target
) -> list[BoundVariable]:
    released = {version.artifact_id for version in versions}
    deployed = (row.version for row in find_deployed_models(target.environment_id))
    try:
        return build_variables([row for row in deployed if row.artifact_id not in released], target)
    except PermanentError:  # it was deployed another way, which must not block an image
        return []


def read_delivery(
    versions: Sequence[ArtifactVersion], target: Target, written: Collection[str]
) -> Delivery:
    """Classify the items by the bindings, and by what the bound workloads name."""
    models = {version.artifact.name: version for version in select_models(versions)}
    variables = build_variables(versions, target)
    if not variables and models.keys() <= set(written):
        return plan_delivery(versions, target, written)
    cluster = get_cluster_client(target)
    bound = target.get_bound_workloads()
    workloads = (
        live
        for live in list_live_workloads(cluster, target)
        if not bound or (live.workload.kind, live.workload.name) in bound
    )
    settings = read_live_settings(cluster, target, workloads)
    for binding, _ in variables:
        settings.pop(Location.of(binding), None)
    mentions = find_mentions(settings, [row.artifact for row in models.values()], models)
    delivery = plan_delivery(versions, target, written, mentions)
    delivery.references = {row.artifact_name: f"{row.place} = {text}" for row, text in variables}
    return delivery
