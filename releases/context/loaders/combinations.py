"""Find the models and images that a change would put together, but that no earlier environment ran."""

from collections.abc import Iterator
from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple

from catalog.models import ArtifactKind, Environment
from releases.history.timeline import DeploymentHistory

if TYPE_CHECKING:
    from releases.context.change import ChangeContext

_MODEL_KINDS: Final = (ArtifactKind.MODEL, ArtifactKind.PROMPT)


class Part(NamedTuple):
    """A version that runs after the change."""

    artifact_id: int
    kind: str
    digest: str
    label: str
    is_changed: bool = False


class UntestedCombination(NamedTuple):
    model: Part
    image: Part
    environment: str


def find_untested_combinations(context: "ChangeContext") -> list[UntestedCombination]:
    """Runs no query unless the change has a model or an image, and the project has a model."""
    kinds = {version.artifact.kind for version in context.changed}
    has_models = any(vars(item).get("has_models", True) for item in context.items)
    if not has_models or kinds.isdisjoint({ArtifactKind.IMAGE, *_MODEL_KINDS}):
        return []
    if context.restored or context.change_request.imported:
        return []
    environments = _find_earlier_environments(context)
    pairs = _list_new_pairs(context) if environments else []
    return _select_untested(context, pairs, environments) if pairs else []


def _select_untested(
    context: "ChangeContext", pairs: list[tuple[Part, Part]], environments: list[Environment]
) -> list[UntestedCombination]:
    """One environment that ran a pair is enough."""
    untested = dict.fromkeys(pairs, "")
    for environment in environments:
        history = DeploymentHistory.load(environment.pk)
        for pair in list(untested):
            if _ran_together(history, *pair):
                del untested[pair]
            elif _could_have_run(context, history, *pair):
                untested[pair] = environment.name
    return [UntestedCombination(*pair, name) for pair, name in untested.items() if name]


def _find_earlier_environments(context: "ChangeContext") -> list[Environment]:
    """Return those that the policy requires, or else the previous one in the promotion order."""
    environments = context.project.environments.in_use().exclude(pk=context.environment.pk)
    required = context.gates.required_environments
    ordered = list(environments.order_by("position"))
    if required:
        return [row for row in ordered if not required.isdisjoint(row.names)]
    return [row for row in ordered if row.position < context.environment.position][-1:]


def _list_new_pairs(context: "ChangeContext") -> list[tuple[Part, Part]]:
    parts = {part.artifact_id: part for part in _iter_parts(context)}.values()
    models = [part for part in parts if part.kind in _MODEL_KINDS]
    images = [part for part in parts if part.kind == ArtifactKind.IMAGE]
    return [
        (model, image)
        for model, image in product(models, images)
        if (model.is_changed or image.is_changed)
        and not _ran_together(context.past.deployments, model, image)
    ]


def _iter_parts(context: "ChangeContext") -> Iterator[Part]:
    """Yield the deployed versions, and then the ones that replace them."""
    for item in context.past.deployments.current_items.values():
        yield Part(item.artifact_id, item.kind, item.digest, f"{item.name} {item.label}")
    for version in context.changed:
        yield Part(
            version.artifact_id,
            version.artifact.kind,
            version.digest,
            str(version),
            is_changed=True,
        )


def _ran_together(history: DeploymentHistory, *parts: Part) -> bool:
    for state in history.states.values():
        revisions = [state.revisions.get(part.artifact_id) for part in parts]
        if [row and row.content for row in revisions] == [part.digest for part in parts]:
            return True
    return False


def _could_have_run(context: "ChangeContext", history: DeploymentHistory, *parts: Part) -> bool:
    """Say nothing about an artifact that is unknown there, or a version that a gate already waits for."""
    if any(history.current_digest(part.artifact_id) is None for part in parts):
        return False
    if not context.gates.required_environments:
        return True
    return all(_ran_together(history, part) for part in parts if part.is_changed)
