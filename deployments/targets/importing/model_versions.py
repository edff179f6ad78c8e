"""The models and prompts of an import. Only bound ones are included, because only they can be restored."""

from collections.abc import Sequence
from typing import Any, NotRequired, TypedDict

from catalog.models import Artifact, ArtifactVersion
from deployments.delivery.mentions import Mention, find_mentions, get_bound_locations
from deployments.delivery.references import list_model_artifacts, resolve_alias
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
    alias: NotRequired[str]
    """Set if the setting names this alias, which pointed to the version at the last sync."""


def read_live_models(
    cluster: ClusterClient, target: Target, workloads: Sequence[LiveWorkload]
) -> list[LiveModel]:
    artifacts = list_model_artifacts(target.environment)
    settings = read_live_settings(cluster, target, workloads) if artifacts else {}
    mentions = find_mentions(settings, artifacts, bound=get_bound_locations(target, {}))
    by_name = {artifact.name: artifact for artifact in artifacts}
    return [
        _describe(by_name[name], row)
        for name, rows in mentions.items()
        for row in rows
        if row.location.container
    ]


def _describe(artifact: Artifact, mention: Mention) -> LiveModel:
    model = LiveModel(
        artifact=artifact.name, version=mention.version, location=list(mention.location)
    )
    if mention.alias and (version := resolve_alias(artifact, mention.alias)):
        model["version"], model["alias"] = version, mention.alias
    return model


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
            entry: dict[str, Any] = {
                "artifact": artifact.name,
                "version": version.version,
                "label": label,
            }
            if aliases := sorted({row["alias"] for row in named if "alias" in row}):
                entry["aliases"] = aliases
            selected.append(entry)
        else:
            skipped.append(
                f"{artifact.display_name}: The containers do not name exactly one known version. "
                "Deploy one after the import."
            )
    return selected, skipped
