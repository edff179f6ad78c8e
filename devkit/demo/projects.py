"""Demo projects, environments and deployment targets."""

from dataclasses import dataclass

import httpx

from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.models import Artifact, ArtifactKind, Environment, Project, Tier, User
from common.http.tls import get_ssl_context
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.clients.cluster import WorkloadKind
from deployments.models import Cluster

ROLLOUT_TIMEOUT_SECONDS = 60
"""Rollout timeout. The sandbox cluster reports a failing image well within this time."""

CANARY_PERCENTS = (10, 50)
"""Traffic percentages for the canary steps of a model in production."""
CANARY_SECONDS = 5
"""Duration of each canary step, long enough to watch in the UI."""


@dataclass(frozen=True)
class DemoProject:
    """A project with its two environments."""

    project: Project
    staging: Environment
    production: Environment


def create_demo_project(
    slug: str, name: str, description: str, risk_tier: str, *, by: User
) -> DemoProject:
    """Create a project with staging and production."""
    project = create_project(
        slug=slug, name=name, description=description, risk_tier=risk_tier, by=by
    )
    staging = create_environment(project, name="staging", tier=Tier.STAGING, by=by)
    production = create_environment(project, name="production", tier=Tier.PRODUCTION, by=by)
    return DemoProject(project, staging, production)


def set_cluster_targets(
    demo_project: DemoProject, cluster: Cluster, server: str, *, by: User
) -> None:
    """Set the deployment targets of both environments."""
    for environment in (demo_project.staging, demo_project.production):
        set_cluster_target(environment, cluster, server, by=by)


def set_cluster_target(
    environment: Environment, cluster: Cluster, server: str, *, by: User
) -> None:
    """Create a namespace for the environment and set it as the deployment target."""
    namespace = f"{environment.project.slug}-{environment.name}"
    _create_namespace(server, namespace)
    spec = TargetSpec(
        executor="kubernetes",
        cluster=cluster,
        namespace=namespace,
        timeout_seconds=ROLLOUT_TIMEOUT_SECONDS,
    )
    set_target(environment, spec, by=by)


def bind_images(demo_project: DemoProject, replicas: dict[str, int], *, by: User) -> None:
    """Bind each of the project's images to a workload with the same name."""
    images = Artifact.objects.filter(project=demo_project.project, kind=ArtifactKind.IMAGE)
    for image in images:
        for environment in (demo_project.staging, demo_project.production):
            spec = BindingSpec(
                workload=image.name, container="app", replicas=replicas.get(image.name, 2)
            )
            add_binding(environment, image, spec, by=by)


def bind_models(demo_project: DemoProject, *, by: User) -> None:
    """Bind each of the project's models to KServe, with a canary rollout in production."""
    for model in Artifact.objects.filter(project=demo_project.project, kind=ArtifactKind.MODEL):
        for environment in (demo_project.staging, demo_project.production):
            spec = BindingSpec(
                workload=model.name,
                workload_kind=WorkloadKind.INFERENCE_SERVICE,
                model_format="sklearn",
                replicas=1,
                canary_percents=CANARY_PERCENTS if environment == demo_project.production else (),
                canary_hold_seconds=CANARY_SECONDS,
            )
            add_binding(environment, model, spec, by=by)


def _create_namespace(server: str, name: str) -> None:
    body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
    response = httpx.post(
        f"{server}/api/v1/namespaces", json=body, timeout=10, verify=get_ssl_context()
    )
    if response.status_code != httpx.codes.CONFLICT:
        response.raise_for_status()
