"""Find reasons, known before approval, why a target cannot deploy a release."""

from collections.abc import Mapping, Sequence
from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import QuerySet

from catalog.artifacts.registries import locate_image
from catalog.models import ArtifactKind, ArtifactVersion, Environment, OciRegistry
from common.db.compiled_query import compiled_query
from deployments.delivery.plan import Delivery, plan_delivery
from deployments.executors.registry import get_executor
from deployments.models import Target
from deployments.models.target import find_target


def find_target_obstacles(
    versions: Sequence[ArtifactVersion], environment: Environment
) -> tuple[list[str], bool]:
    """Return the reasons why the versions cannot be deployed, and whether a dry run is needed.

    A dry run (``deployments.runner.dry_run``) is needed only if no reason is known. It also checks
    that the images exist, so an executor without one gets it for images in the project's registries.
    """
    target = next(iter(_load_target(environment.project_id, environment.pk)), None)
    if target is None:
        return [], False
    executor = get_executor(target)
    obstacles = executor.obstacles(versions, target)
    registries = [OciRegistry(url=url) for url in target.registry_urls]
    has_images = bool(registries) and any(locate_image(version, registries) for version in versions)
    return obstacles, (executor.has_dry_run or executor.renders or has_images) and not obstacles


def forecast_not_applied(
    versions: Sequence[ArtifactVersion], environment: Environment, stored: Mapping[str, Any] | None
) -> dict[int, str]:
    """Return a message by artifact ID for each version that the target will not apply.

    Args:
        stored: what the last dry run found. Without it, the target's settings decide.
    """
    delivery = Delivery.parse(stored or {})
    has_others = any(version.artifact.kind != ArtifactKind.IMAGE for version in versions)
    if stored is None and has_others and (target := find_target(environment.pk)):
        target.environment = environment
        delivery = plan_delivery(
            versions, target, get_executor(target).find_written(versions, target)
        )
    return {
        version.artifact_id: delivery.skipped[version.artifact.name]
        for version in versions
        if version.artifact.name in delivery.skipped
    }


@compiled_query()
def _load_target(project_id: int, environment_id: int) -> QuerySet[Any]:
    urls = OciRegistry.objects.active().filter(project=project_id).values("url")
    targets = Target.objects.annotate(registry_urls=ArraySubquery(urls))
    return targets.filter(environment=environment_id)
