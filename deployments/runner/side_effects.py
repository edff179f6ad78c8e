"""What a rendering changes besides the artifacts of the request.

A standard change or an approval-free rollback with a side effect follows the ordinary approval rules.
The messages name objects and fields, never their values.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, TypedDict

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.delivery.rendered_models import RenderedModels
from deployments.executors.live_comparison import refers_to
from deployments.executors.live_workloads import get_full_repository, get_pinned_digest
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.rendering import Rendering
from deployments.rendering.comparison import Objects, index_fields
from deployments.rendering.diff import find_images
from deployments.runner.rendered_images import list_some
from releases.contents.deployed_versions import present_in
from releases.contents.values import changes_values
from releases.contents.version_changes import VersionChange, build_version_changes
from releases.history.earlier_clearance import find_cleared_request, find_source_requests
from releases.history.restorations import find_restored_request
from releases.models import ChangeRequest

_Field = tuple[str, ...]
"""The object's kind, name, namespace and group, then the path in it."""
_ABSENT: Final = object()
_HEX: Final = re.compile(r"(?<![0-9a-f])[0-9a-f]{7,64}(?![0-9a-f])")
_CHECKSUM_KEY: Final = re.compile(r"checksum|hash", re.IGNORECASE)
_PLACEHOLDER: Final = "\0"
_VERSION_LABELS: Final = ("helm.sh/chart", "app.kubernetes.io/version", "chart")
"""See https://helm.sh/docs/chart_best_practices/labels/. Helm 2 charts have ``chart``."""


class SideEffects(TypedDict):
    """Part of a stored diff; see ``releases.context.dry_run``."""

    side_effects: list[str]
    chart_effects: list[str]


def find_side_effects(
    change_request: ChangeRequest,
    rendering: Rendering,
    before: Objects,
    after: Objects,
    digest: str,
    models: RenderedModels,
) -> SideEffects:
    """Return a message for each kind of side effect.

    Args:
        before, after: the rendering's objects without their unstable fields.
        digest: the digest of ``after``, as in approval statements.
    """
    effects: SideEffects = {"side_effects": [], "chart_effects": []}
    versions = list(change_request.release.artifact_versions.select_related("artifact"))
    environment_id = change_request.environment_id
    present = present_in([environment_id], [version.artifact_id for version in versions])
    steps = build_version_changes(versions, present)
    changed = [step for step in steps if step.changes_content]
    restored = _find_restored_request(change_request, versions)
    is_as_approved = _get_approved_digest(restored) == digest
    if is_as_approved and not changed and not changes_values(change_request):
        return effects  # it repairs drift

    allowed = steps if restored else changed
    images = _Images(allowed, steps, environment_id, before, after)
    old, new = images.mask(before, "before"), images.mask(after, "after")
    effects["side_effects"] += _describe_overwrites(rendering, images.find_misplaced(old, new))
    if is_as_approved or changes_values(change_request):  # values may change any field
        return effects

    replacements = models.list_replacements([step.to.artifact.name for step in allowed])
    fields = _find_unexplained_fields(old, new, images, replacements)
    _add_changed_fields(effects, fields, changed)
    return effects


def _find_restored_request(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> ChangeRequest | None:
    """Return the request whose approval a rollback relies on."""
    items = change_request.release.items.select_related("artifact_version")
    sources = find_source_requests(change_request, items)
    cleared = find_cleared_request(change_request, versions, sources)
    if cleared is None:
        return None
    return find_restored_request(change_request) or cleared


def _get_approved_digest(request: ChangeRequest | None) -> str | None:
    if request is None or request.statement is None:
        return None
    digest: str | None = request.statement.document.get("diff", {}).get("after")
    return digest


def _describe_overwrites(rendering: Rendering, misplaced: Sequence[str]) -> Iterator[str]:
    if rendering.overwritten_values:
        keys = list_some(rendering.overwritten_values)
        yield f"It overwrites values that were set in Git: {keys}."
    if misplaced:
        yield f"It replaces the image of another artifact in {list_some(misplaced)}."


def _find_unexplained_fields(
    old: Mapping[_Field, Any],
    new: Mapping[_Field, Any],
    images: _Images,
    replacements: Sequence[tuple[str, str]],
) -> list[_Field]:
    """Return the fields that change for another reason than the released images and models."""
    return [
        field
        for field in sorted(old.keys() | new.keys())
        if not images.explains(field, old.get(field, _ABSENT), new.get(field, _ABSENT))
        and not _replaces_reference(old.get(field), new.get(field), replacements)
        and not _removes_empty_container(field, old, new)
    ]


def _add_changed_fields(
    effects: SideEffects, fields: Sequence[_Field], changed: Sequence[VersionChange]
) -> None:
    charts = [step for step in changed if step.to.artifact.kind == ArtifactKind.CHART]
    if charts:
        fields = [field for field in fields if not _is_version_label(field)]
    if not fields:
        return
    names = list_some([_describe(field) for field in fields])
    if not charts:
        effects["side_effects"].append(f"It changes more than its images: {names}.")
    elif any(step.present for step in charts):  # a first deployment is never standard
        effects["chart_effects"].append(f"Its chart changes more than versions: {names}.")


def _is_version_label(field: _Field) -> bool:
    return field[-3:-1] == ("metadata", "labels") and field[-1] in _VERSION_LABELS


def _removes_empty_container(
    field: _Field, old: Mapping[_Field, Any], new: Mapping[_Field, Any]
) -> bool:
    """A Kustomize patch leaves the name of a container that its base has dropped. That cannot run."""
    is_name = field[-3] in {"containers", "initContainers"} and field[-1] == "name"
    return is_name and field not in new and (*field[:-1], "image") not in old


def _replaces_reference(old: Any, new: Any, replacements: Sequence[tuple[str, str]]) -> bool:
    """Return whether a field changes only in its references to the released models."""
    if not isinstance(old, str) or (old, new) in replacements:
        return isinstance(old, str)
    for before, after in replacements:
        if ":/" in before:  # a plain number can mean anything inside other text
            old = after.join(re.split(rf"{re.escape(before)}(?!\w)", old))
    return bool(old == new)


class _Images:
    """The images that a request may replace, and the text that their versions leave in manifests."""

    def __init__(
        self,
        allowed: Sequence[VersionChange],
        steps: Sequence[VersionChange],
        environment_id: int,
        before: Objects,
        after: Objects,
    ) -> None:
        self._steps = [step for step in steps if step.to.artifact.kind == ArtifactKind.IMAGE]
        self._allowed = [step for step in self._steps if step in allowed]
        runs = get_deployed_state(environment_id).runs
        self._deployed = list(
            ArtifactVersion.objects.filter(
                pk__in=[run.version_id for run in runs], artifact__kind=ArtifactKind.IMAGE
            )
        )
        old, new = (
            {image for manifest in objects.values() for image in find_images(manifest)}
            for objects in (before, after)
        )
        self._references = old | new
        kept = {step.to.digest for step in self._steps if step not in self._allowed}
        self._tokens = {
            "before": _get_tokens(
                [deployed.version for step in self._steps for deployed in step.present],
                [image for image in old if any(self._ran(step, image) for step in self._steps)],
                kept,
            ),
            "after": _get_tokens([step.to for step in self._steps], [], kept),
        }

    def mask(self, objects: Objects, side: str) -> dict[_Field, Any]:
        """Return the fields of the objects, with versions masked in names such as a migration Job's."""
        fields: dict[_Field, Any] = {}
        for key, manifest in objects.items():
            name = self._mask_text(key.name, side) if key.kind in {"Job", "Pod"} else key.name
            prefix = (key.kind, name, key.namespace, key.group, str(key.repeat))
            fields |= {(*prefix, *path): value for path, value in index_fields(manifest)}
        return fields

    def find_misplaced(self, old: Mapping[_Field, Any], new: Mapping[_Field, Any]) -> list[str]:
        """Return the objects in which an artifact's image replaces, or is replaced by, a foreign one."""
        misplaced = [
            _describe_object(field)
            for field in sorted(old.keys() & new.keys())
            if self._are_images(old[field], new[field])
            and old[field] != new[field]
            and not self._is_replacement(old[field], new[field])
            and (
                any(refers_to(new[field], step.to) for step in self._steps)
                or any(refers_to(old[field], version) for version in self._deployed)
            )
        ]
        return list(dict.fromkeys(misplaced))

    def explains(self, field: _Field, old: Any, new: Any) -> bool:
        """Return whether the field is unchanged, or changes only because the images do."""
        if old == new and type(old) is type(new):
            return True
        if not (isinstance(old, str) and isinstance(new, str)):
            return False
        if self._are_images(old, new):
            return self._is_replacement(old, new) or any(
                refers_to(new, step.to)
                for step in self._steps  # reported as misplaced
            )
        if "annotations" in field[-2:-1] and _CHECKSUM_KEY.search(field[-1]):
            return bool(_HEX.fullmatch(old) and _HEX.fullmatch(new))
        return self._mask_text(old, "before") == self._mask_text(new, "after")

    def _are_images(self, *values: Any) -> bool:
        return all(isinstance(value, str) and value in self._references for value in values)

    def _is_replacement(self, old: str, new: str) -> bool:
        return any(
            self._ran(step, old) if step in self._allowed else refers_to(old, step.to)
            for step in self._steps
            if refers_to(new, step.to)
        )

    def _ran(self, step: VersionChange, image: str) -> bool:
        """Return whether the reference is to the artifact, based on the deployed versions only."""
        versions = [deployed.version for deployed in step.present]
        if any(refers_to(image, version) for version in versions):
            return True
        if any(refers_to(image, version) for version in self._deployed):
            return False
        repositories = {get_full_repository(version.uri) for version in versions or [step.to]}
        return get_full_repository(image) in repositories

    def _mask_text(self, text: str, side: str) -> str:
        tags, digests = self._tokens[side]
        text = _HEX.sub(
            lambda hex_: _PLACEHOLDER if any(hex_[0] in item for item in digests) else hex_[0], text
        )
        for tag in tags:
            spellings = re.sub(r"\\\W|_", "[-._+]", re.escape(tag))
            text = re.sub(rf"(?<![0-9.]){spellings}(?!\.?[0-9])", _PLACEHOLDER, text)
        # A tag with a digest stands for the same as a tag alone.
        return re.sub(r"\0\W?_?sha256[-:_]\0", _PLACEHOLDER, text)


def _get_tokens(
    versions: Sequence[ArtifactVersion], references: Iterable[str], kept: set[str]
) -> tuple[list[str], set[str]]:
    """Return the labels and tags, longest first, and the digests except those that must stay."""
    images = [*references, *(version.uri for version in versions)]
    tags = {image.partition("@")[0].rpartition("/")[2].partition(":")[2] for image in images}
    tags |= {version.version for version in versions}
    digests = {*map(get_pinned_digest, images), *(version.digest for version in versions)}
    plain = [tag for tag in tags if re.fullmatch(r"[\w.+-]+", tag)]
    return sorted(plain, key=lambda tag: (-len(tag), tag)), digests - {"", *kept}


def _describe(field: _Field) -> str:
    _kind, _name, _namespace, _group, _repeat, *path = field
    return f"{_describe_object(field)}:{'.'.join(path)}"


def _describe_object(field: _Field) -> str:
    kind, name, *_ = field
    return f"{kind}/{name.replace(_PLACEHOLDER, '*')}"
