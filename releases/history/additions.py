"""The deployed chart and images that a release needs on a target with Helm values."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from catalog.artifacts.identity import strip_image_reference
from catalog.models import ArtifactKind, ArtifactVersion, Environment
from releases.history.stored_changes import DeployedItem
from releases.history.timeline import DeploymentHistory
from releases.models import ChangeRequest, ReleaseItem
from releases.states import ACTIVE_STATES

_MODEL_KINDS: Final = frozenset({ArtifactKind.MODEL, ArtifactKind.PROMPT})


class Addition(NamedTuple):
    """A version to add, and the ordinary release that it comes from."""

    version_id: int
    source_id: int
    artifact_id: int
    kind: str
    uri: str
    label: str


def find_additions(
    versions: Sequence[ArtifactVersion],
    environment: Environment,
    target: Mapping[str, Any],
    *,
    has_values: bool,
) -> list[Addition]:
    """Return what a new request needs besides the versions. Runs no query if it can need nothing.

    Before a chart is deployed, that of an open import is used. The request then waits for the import.
    """
    deployed = select_additions(
        versions, target, lambda: DeploymentHistory.load(environment.pk), has_values=has_values
    )
    if deployed or not lacks_chart(versions, target):
        return deployed
    return _select_for_helm(versions, _load_open_import(environment))


def select_additions(
    versions: Sequence[ArtifactVersion],
    target: Mapping[str, Any],
    get_history: Callable[[], DeploymentHistory],
    *,
    has_values: bool,
) -> list[Addition]:
    """Helm renders from the release alone. Git keeps the images, unless the values are replaced."""
    if lacks_chart(versions, target):
        state = get_history().current
        if state is None:
            return []
        items = [_convert(item) for pk, item in state.after.items.items() if pk in state.sources]
        return _select_for_helm(versions, items)
    has_only_models = all(version.artifact.kind in _MODEL_KINDS for version in versions)
    if has_only_models and has_values and target.get("takes_values"):
        current = get_history().current_items.values()
        return [_convert(item) for item in current if item.kind == ArtifactKind.IMAGE]
    return []


def lacks_chart(versions: Sequence[ArtifactVersion], target: Mapping[str, Any]) -> bool:
    """Return whether Helm would deploy some of the versions, if they came with a chart."""
    kinds = {version.artifact.kind for version in versions}
    has_content = bool(kinds & {ArtifactKind.IMAGE, *_MODEL_KINDS})
    return target["executor"] == "helm" and has_content and ArtifactKind.CHART not in kinds


def _select_for_helm(
    versions: Sequence[ArtifactVersion], running: Sequence[Addition]
) -> list[Addition]:
    """Return the chart and the other images. A new artifact replaces the image of its repository."""
    own = {version.artifact_id for version in versions}
    known = {item.artifact_id for item in running}
    repositories = {
        strip_image_reference(version.uri)
        for version in versions
        if version.artifact.kind == ArtifactKind.IMAGE and version.artifact_id not in known
    }
    charts = [item for item in running if item.kind == ArtifactKind.CHART]
    images = [
        item
        for item in running
        if item.kind == ArtifactKind.IMAGE
        and item.artifact_id not in own
        and not (item.uri and strip_image_reference(item.uri) in repositories)
    ]
    return charts + images if charts else []


def _convert(item: DeployedItem) -> Addition:
    label = f"{item.name} {item.label}"
    return Addition(item.version_id, item.source_id, item.artifact_id, item.kind, item.uri, label)


def _load_open_import(environment: Environment) -> list[Addition]:
    imports = ChangeRequest.objects.filter(
        environment=environment, state__in=ACTIVE_STATES, imported__isnull=False
    )
    items = ReleaseItem.objects.filter(release__in=imports.values("release"))
    versions = (
        (item.artifact_version, item.release_id)
        for item in items.select_related("artifact_version__artifact")
    )
    return [
        Addition(row.pk, release_id, row.artifact_id, row.artifact.kind, row.uri, str(row))
        for row, release_id in versions
    ]
