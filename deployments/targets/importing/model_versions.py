"""The models and prompts of an import. Only bound ones are included, because only they can be restored."""

from collections.abc import Sequence
from typing import Any, TypedDict

from catalog.models import ArtifactVersion
from deployments.delivery.mentions import find_mentions, get_bound_locations
from deployments.delivery.references import list_model_artifacts
from deployments.delivery.settings import Location
from deployments.executors.kubernetes.clusters import ClusterClient
from deployments.executors.live_models import read_live_settings
from deployments.executors.live_workloads import LiveWorkload
from deployments.executors.model_values import MODEL_VALUES_FIELD
from deployments.models import Target


class LiveModel(TypedDict):
    """A version that a container's setting names."""

    artifact: str
    version: str
    location: list[str]


def read_live_models(
    cluster: ClusterClient, target: Target, workloads: Sequence[LiveWorkload]
) -> list[LiveModel]:
    artifacts = list_model_artifacts(target.environment)
    settings = read_live_settings(cluster, target, workloads) if artifacts else {}
    mentions = find_mentions(settings, artifacts, bound=get_bound_locations(target, {}))
    return [
        LiveModel(artifact=name, version=row.version, location=list(row.location))
        for name, rows in mentions.items()
        for row in rows
        if row.location.container
    ]


def select_bound_models(
    target: Target, found: Sequence[LiveModel]
) -> tuple[list[dict[str, Any]], list[str]]:
    """Return the versions to import, and a message for each bound model that is left out."""
    selected, skipped, variables = [], [], get_bound_locations(target, {})
    has_bindings = variables or MODEL_VALUES_FIELD.of(target)
    for artifact in list_model_artifacts(target.environment) if has_bindings else ():
        named = [row for row in found if row["artifact"] == artifact.name]
        if locations := variables.get(artifact.name):
            named = [row for row in named if Location(*row["location"]) in locations]
        elif not MODEL_VALUES_FIELD.find(target, artifact):
            continue
        labels = {row["version"] for row in named}
        version = ArtifactVersion.objects.filter(artifact=artifact, version__in=labels).first()
        if version and len(labels) == 1 and len(named) >= len(locations or ()):
            label = f"{artifact.display_name} {version.version}"
            selected.append({"artifact": artifact.name, "version": version.version, "label": label})
        else:
            skipped.append(
                f"{artifact.display_name}: The containers do not name exactly one known version. "
                "Deploy one after the import."
            )
    return selected, skipped
