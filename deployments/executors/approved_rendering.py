"""What an executor with ``renders = True`` needs to deploy exactly the approved manifests.

It adds ``RENDER_FIELDS`` to its fields, and calls ``require_approved_rendering`` before its first change.
"""

import re
from collections.abc import Sequence
from typing import Final, Literal

from catalog.db.validation import FieldErrors
from catalog.models import ArtifactVersion
from deployments.delivery.rendered_models import RenderedModels
from deployments.executors.fields import NamesField
from deployments.executors.registry import get_executor
from deployments.executors.work import DeploymentBlocked, Work
from deployments.models import StepType, Target
from deployments.rendering import Manifest, Rendering
from deployments.rendering.comparison import Objects, index_objects
from releases.contents.values import get_digest_key, keyed_digest
from releases.models import ChangeKind, ChangeRequest


class PatternsField(NamesField):
    """Patterns separated by commas or spaces."""

    def patterns(self, target: Target) -> list[str]:
        return re.findall(r"[^\s,]+", self.of(target))


class _UnstableFields(PatternsField):
    def complaints(self, target: Target) -> FieldErrors:
        if errors := super().complaints(target):
            return errors
        invalid = [item for item in self.patterns(target) if not re.fullmatch(r".+/.+:.+", item)]
        messages = [f"{item} is not of the form Kind/name:path." for item in invalid]
        return {self.name: messages} if messages else {}


UNSTABLE_FIELD: Final = _UnstableFields(
    name="unstable_fields",
    label="Unstable fields",
    help=(
        "Fields that differ in each render, such as Secret/db:data.password. Separate them with "
        "commas; * matches any text. Approvers do not see their values."
    ),
    longest=2000,
)
THIRD_PARTY_FIELD: Final = PatternsField(
    name="third_party_images",
    label="Third-party images",
    help=(
        "Images that the manifests may use without being in the release, such as "
        "docker.io/library/redis:7.*. Separate them with commas; * matches any text."
    ),
    longest=2000,
)
RENDER_FIELDS: Final = (THIRD_PARTY_FIELD, UNSTABLE_FIELD)


class RenderingChanged(DeploymentBlocked):
    """The manifests are not the approved ones."""


def get_stable_objects(manifests: Sequence[Manifest], target: Target) -> Objects:
    """Return the objects by identity, without the target's unstable fields. The results can be compared."""
    return index_objects(manifests, UNSTABLE_FIELD.patterns(target))


def digest_objects(objects: Objects, target: Target) -> str:
    ordered = [objects[key] for key in sorted(objects)]
    return keyed_digest(get_digest_key(target.environment_id), ordered)


def matches_approved(
    change_request: ChangeRequest,
    target: Target,
    manifests: Sequence[Manifest],
    side: Literal["before", "after"] = "after",
) -> bool:
    """Return whether the objects are those of the diff in the request's approval statement."""
    statement = change_request.statement
    approved = statement.document.get("diff", {}).get(side) if statement else None
    return bool(approved == digest_objects(get_stable_objects(manifests, target), target))


def require_approved_rendering(work: Work, rendering: Rendering) -> None:
    """Stop the deployment unless the rendering is the approved one, and record what it applies.

    The runner has rendered just before the start, and sent the request back for approval if that
    differed. This check covers the time since, when the approval is already used.

    Raises:
        RenderingChanged: the objects before or after the change differ.
        DeploymentBlocked: they name other models than the approved ones.
    """
    request, target = work.change_request, work.target
    if not (
        matches_approved(request, target, rendering.before, "before")
        and matches_approved(request, target, rendering.after)
    ):
        raise RenderingChanged(
            "The manifest diff is no longer the approved one, so it was not applied. Submit a new "
            "change request to approve the current diff."
        )
    for step in work.open(StepType.PLAN):
        models = check_models(work.versions, target, rendering)
        if models.problems and request.kind != ChangeKind.ROLLBACK:  # approved before version 0.6.0
            raise DeploymentBlocked(" ".join(models.problems))
        if delivery := models.delivery.serialize():
            work.remember(step, **delivery)


def check_models(
    versions: Sequence[ArtifactVersion], target: Target, rendering: Rendering
) -> RenderedModels:
    written = get_executor(target).find_written(versions, target)
    return RenderedModels(versions, target, rendering, written)
