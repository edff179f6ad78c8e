"""The deployed chart and images that a release of only models needs on a target with Helm values."""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, Final

from catalog.models import ArtifactKind, ArtifactVersion, Environment
from releases.history.stored_changes import DeployedItem
from releases.history.timeline import DeploymentHistory
from releases.hooks import STATEMENT_TARGET

_MODEL_KINDS: Final = (ArtifactKind.MODEL, ArtifactKind.PROMPT)


def find_additions(
    versions: Iterable[ArtifactVersion], environment: Environment, *, has_values: bool
) -> list[DeployedItem]:
    """Return what the target needs besides the versions. Runs no query unless all are models."""
    if any(version.artifact.kind not in _MODEL_KINDS for version in versions):
        return []
    target = STATEMENT_TARGET.load()(environment)
    return select_additions(
        target, partial(DeploymentHistory.load, environment.pk), has_values=has_values
    )


def select_additions(
    target: Mapping[str, Any], get_history: Callable[[], DeploymentHistory], *, has_values: bool
) -> list[DeployedItem]:
    """Helm renders from the release alone. Git keeps the images, unless the values are replaced."""
    if target["executor"] == "helm":
        state = get_history().current
        if state is None:
            return []
        items = [item for pk, item in state.after.items.items() if pk in state.sources]
        charts = [item for item in items if item.kind == ArtifactKind.CHART]
        return charts and charts + [item for item in items if item.kind == ArtifactKind.IMAGE]
    if has_values and target.get("takes_values"):
        current = get_history().current_items.values()
        return [item for item in current if item.kind == ArtifactKind.IMAGE]
    return []
