"""Check the files of deployed models periodically."""

import math
import time
from collections import defaultdict
from typing import Final

from catalog.models import ArtifactVersion, Environment
from catalog.workers.enqueue import enqueue_task
from common.cache_lock import try_lock
from deployments.live_state.deployed_versions import get_deployed_states
from models_registry.integrity import check_version
from models_registry.models import ModelVersion, Registry
from releases.states import OPEN_STATES

CHECK_MODELS_TASK: Final = "deployments.check_deployed_models"
_BATCH_SECONDS: Final = 50
"""No check starts after this time. The next sweep continues with the versions that are still due."""
_LOCK_SECONDS: Final = 120
_MESSAGE_TTL_SECONDS: Final = 60


def enqueue_model_checks() -> None:
    """Enqueue a batch for each enabled registry that has a deployed version which is due."""
    registries = Registry.objects.filter(is_active=True)
    environments = Environment.objects.in_use().filter(project__in=registries.values("project"))
    due = ModelVersion.objects.due_while_deployed().filter(
        artifact_version__in=find_deployed_versions(list(environments))
    )
    for registry_id in set(due.values_list("model__registry_id", flat=True)):
        enqueue_task(CHECK_MODELS_TASK, registry_id, expires=_MESSAGE_TTL_SECONDS)


def run_check_batch(registry_id: int) -> None:
    """Check versions for a short time. The cache lock is advisory, because each version has a lease."""
    with try_lock(f"deployments.checking_models.{registry_id}", _LOCK_SECONDS) as is_locked:
        if is_locked:
            check_deployed_models(registry_id, ends_at=time.monotonic() + _BATCH_SECONDS)


def check_deployed_models(registry_id: int, *, ends_at: float = math.inf) -> int:
    """Check the registry's deployed versions that are due, and return how many were checked."""
    project = Registry.objects.filter(pk=registry_id).values("project")
    environments = Environment.objects.in_use().filter(project__in=project)
    deployed = find_deployed_versions(list(environments.select_related("project")))
    due = ModelVersion.objects.due_while_deployed().filter(
        model__registry=registry_id, artifact_version__in=deployed
    )
    checked = 0
    for pk, artifact_version_id in due.values_list("pk", "artifact_version_id"):
        if time.monotonic() >= ends_at:
            break
        checked += check_version(pk, deployed_to=deployed[artifact_version_id])
    return checked


def find_versions_in_use(project_id: int) -> set[int]:
    """Return the IDs of the project's artifact versions that are deployed or in an open request."""
    environments = Environment.objects.in_use().filter(project=project_id).select_related("project")
    requested = ArtifactVersion.objects.filter(
        releases__change_requests__project=project_id,
        releases__change_requests__state__in=OPEN_STATES,
    )
    return {*find_deployed_versions(list(environments)), *requested.values_list("pk", flat=True)}


def find_deployed_versions(environments: list[Environment]) -> dict[int, list[Environment]]:
    """Return the environments that run each artifact version, by its ID."""
    deployed: dict[int, list[Environment]] = defaultdict(list)
    for environment, state in get_deployed_states(environments):
        for run in state.applied:
            deployed[run.version_id].append(environment)
    return deployed
