"""The deployed chart and images that a release of only models needs on a target with Helm values."""

from collections.abc import Iterable, Sequence
from typing import Final

from catalog.models import ArtifactKind, ArtifactVersion, Environment
from releases.history.timeline import DeployedItem, DeploymentHistory
from releases.hooks import STATEMENT_TARGET
from releases.models import ChangeKind, ChangeRequest, ReleaseItem

_MODEL_KINDS: Final = (ArtifactKind.MODEL, ArtifactKind.PROMPT)


def find_additions(
    versions: Iterable[ArtifactVersion], environment: Environment, *, has_values: bool
) -> list[DeployedItem]:
    """Return what the target needs besides the versions. Runs no query unless all are models."""
    if any(version.artifact.kind not in _MODEL_KINDS for version in versions):
        return []
    return _find_needed_items(environment, has_values=has_values)


def _find_needed_items(environment: Environment, *, has_values: bool) -> list[DeployedItem]:
    """Helm renders from the release alone. Git keeps the images, unless the values are replaced."""
    target = STATEMENT_TARGET.load()(environment)
    if target["executor"] == "helm":
        latest = DeploymentHistory.load(environment.pk).states[:1]
        items = [item for change, _ in latest for item in change.items.values()]
        charts = [item for item in items if item.kind == ArtifactKind.CHART]
        return charts and charts + [item for item in items if item.kind == ArtifactKind.IMAGE]
    if has_values and target.get("takes_values"):
        current = DeploymentHistory.load(environment.pk).current_items.values()
        return [item for item in current if item.kind == ArtifactKind.IMAGE]
    return []


def check_composed_release(
    change_request: ChangeRequest, items: Sequence[ReleaseItem]
) -> list[str]:
    """Return the blockers of a composed release. Only a rollback may change what Gatehouse added."""
    release, environment = change_request.release, change_request.environment
    if release.composed_for_id not in {None, environment.pk}:
        problem = f"Gatehouse composed release {release} for another environment."
        return [f"{problem} Create a release with the versions that {environment.name} needs."]
    if release.composed_for_id is None or change_request.kind == ChangeKind.ROLLBACK:
        return []
    added = {item.artifact_version_id for item in items if item.source_id != release.base_id}
    if release.base is None:
        current = DeploymentHistory.load(environment.pk).current_items.values()
        if added <= {item.version_id for item in current}:
            return []
        return [f"Release {release} restores an earlier state. Submit it as a rollback."]
    needed = _find_needed_items(environment, has_values=True)
    if added == {item.version_id for item in needed}:
        return []
    newer = sorted(f"{item.name} {item.label}" for item in needed if item.version_id not in added)
    message = (
        f"This request would undo the deployment of {', '.join(newer) or 'another release'} to "
        f"{environment.name}. Submit {release.base} again to deploy it with the deployed versions."
    )
    return [message]
