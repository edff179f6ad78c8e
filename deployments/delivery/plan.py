"""Decide for each item of a release whether the target applies it.

The dry run stores the result for approvers, and the deployment stores it again in its plan step. The
deployed state is derived from the latter.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields
from typing import Any, Final, Self

from catalog.models import Artifact, ArtifactKind, ArtifactVersion
from deployments.delivery.mentions import Mention
from deployments.delivery.references import SCHEMES
from deployments.delivery.settings import Location
from deployments.models import DeploymentStep, StepType, Target
from models_registry.models import AliasOrder
from models_registry.sync.aliases import find_moved_alias
from releases.contents.deployed_versions import present_in
from releases.models import ChangeRequest

BUILT_IN_OPTION: Final = "built_into_image"
BY_ALIAS_OPTION: Final = "loaded_by_alias"
MODEL_VALUES_OPTION: Final = "model_values"


@dataclass
class Delivery:
    """What becomes of a release's items, by artifact name. Those that are not listed are written.

    Attributes:
        skipped: the items that are not applied, each with a message.
        uncompared: the items that arrive, but are not verified unless a step observes them.
        contradicted: the models of which a workload names another version. Their alias stays.
        locations: for each released or deployed model in the manifests, the settings to watch.
        references: where the target writes a released model, and what, as display text.
        warnings: risks for approvers.
    """

    skipped: dict[str, str] = field(default_factory=dict)
    uncompared: list[str] = field(default_factory=list)
    contradicted: list[str] = field(default_factory=list)
    locations: dict[str, list[Location]] = field(default_factory=dict)
    references: dict[str, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)

    def serialize(self) -> dict[str, Any]:
        return {name: value for name, value in asdict(self).items() if value}

    @classmethod
    def parse(cls, record: Mapping[str, Any]) -> Self:
        stored = cls(**{own.name: record[own.name] for own in fields(cls) if own.name in record})
        stored.locations = {
            name: [Location(*row) for row in rows] for name, rows in stored.locations.items()
        }
        return stored

    @classmethod
    def from_steps(cls, steps: Iterable[DeploymentStep]) -> Self:
        return cls.parse(next((step.record for step in steps if step.verb == StepType.PLAN), {}))


def split_names(text: str) -> list[str]:
    return [name for part in text.split(",") if (name := part.strip())]


def is_listed(artifact: Artifact, target: Target, *options: str) -> bool:
    """Return whether the target lists the artifact, under either of its names."""
    names = {name for option in options for name in split_names(target.options.get(option, ""))}
    return bool(names & {artifact.name, artifact.display_name})


def get_configured_names(target: Target) -> set[str]:
    """Return the artifacts that a target binds to a variable or a value, or lists."""
    options, variables = target.options, [row.artifact_name for row in target.get_model_bindings()]
    listed = f"{options.get(BUILT_IN_OPTION, '')},{options.get(BY_ALIAS_OPTION, '')}"
    return {*variables, *split_names(listed), *options.get(MODEL_VALUES_OPTION, ())}


def plan_delivery(
    versions: Sequence[ArtifactVersion],
    target: Target,
    written: Collection[str],
    mentions: Mapping[str, Sequence[Mention]] = {},
) -> Delivery:
    """Classify a release's items.

    Args:
        written: the names of the artifacts that the executor writes, or hands to another system.
        mentions: the references that the workloads have after the change.
    """
    delivery = Delivery()
    for version in versions:
        name = version.artifact.name
        own = mentions.get(name, ())
        other = next((row for row in own if row.version not in {"", version.version}), None)
        if name in written or any(row.version == version.version for row in own):
            if name not in written:
                delivery.uncompared.append(name)
            if other:
                delivery.warnings.append(f"Besides {version}, {other}.")
        elif other:
            delivery.contradicted.append(name)
            delivery.skipped[name] = (
                f"{version} will not be applied: {other}. Bind it in the deployment target."
            )
        elif reason := _explain_missing_route(version, versions, target, own):
            delivery.skipped[name] = f"{version} will not be applied: {reason}"
        else:
            delivery.uncompared.append(name)
    return delivery


def _explain_missing_route(
    version: ArtifactVersion,
    versions: Sequence[ArtifactVersion],
    target: Target,
    mentions: Sequence[Mention],
) -> str:
    """Return an empty string if the item arrives in an image or by the environment's alias."""
    artifact = version.artifact
    if is_listed(artifact, target, BUILT_IN_OPTION):
        is_possible = _may_be_in_image(version, versions, target)
        return "" if is_possible else "it is built into an image, and no image changes."
    if artifact.kind not in SCHEMES:
        return f"the target does not deploy a {artifact.get_kind_display().lower()}."
    alias = find_moved_alias(version, target.environment)
    names_alias = any(row.text.endswith(f"@{alias}") for row in mentions)
    if alias and (names_alias if mentions else _relies_on_alias(artifact, target)):
        return ""
    if mentions:
        return f"{mentions[0]}, which this environment does not move. Bind it in the deployment target."
    if not alias:
        return "it has no binding. Bind it in the deployment target, or list it as built into the image."
    return (
        f"it has no binding, so at most the alias {alias} moves. Bind it in the deployment target, or "
        "list it as built into the image or loaded by alias."
    )


def _relies_on_alias(artifact: Artifact, target: Target) -> bool:
    """A target that moved the alias before version 0.6.0 needs no listing until it is edited."""
    moved = AliasOrder.objects.filter(environment=target.environment_id, model__artifact=artifact)
    earlier = ChangeRequest.objects.applying(artifact.pk).filter(
        pk__in=moved.values("change_request"),
        delivery__isnull=True,
        statement__document__target__revision=target.revision,
    )
    return is_listed(artifact, target, BY_ALIAS_OPTION) or earlier.exists()


def _may_be_in_image(
    version: ArtifactVersion, versions: Sequence[ArtifactVersion], target: Target
) -> bool:
    """The deployed images cannot have gained another version. A first version says what they contain."""
    images = [row for row in versions if row.artifact.kind == ArtifactKind.IMAGE]
    present = present_in([target.environment_id], [row.artifact_id for row in (version, *images)])
    deployed = {row.version.artifact_id: row.version.digest for row in present if row.is_certain}
    return deployed.get(version.artifact_id, version.digest) == version.digest or any(
        deployed.get(image.artifact_id) != image.digest for image in images
    )
