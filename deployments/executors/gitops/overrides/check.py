"""Judge overrides by their effect: render with them, and see whether the change survives.

A target can name any reconciler, so messages never quote its settings.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import Any, Final

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.delivery.references import build_variables
from deployments.executors.approved_rendering import get_stable_objects
from deployments.executors.gitops.helm_object import HelmObject
from deployments.executors.gitops.layout import Files, Layout
from deployments.executors.gitops.overrides.argo import add_declared_overrides, read_argo_overrides
from deployments.executors.gitops.overrides.base import Overrides
from deployments.executors.gitops.overrides.flux import (
    read_kustomization_overrides,
    read_release_overrides,
)
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest, RenderError
from deployments.rendering.comparison import ObjectKey, index_fields, printable

_READERS: Final = {"flux": read_kustomization_overrides, "flux_helm": read_release_overrides}
_Fields = dict[tuple[ObjectKey, tuple[str, ...]], Any]


def find_overrides(layout: Layout) -> Overrides:
    overrides = _READERS.get(layout.config.reconciler, read_argo_overrides)(layout)
    if isinstance(layout, HelmObject):
        add_declared_overrides(layout, overrides)
    return overrides


def check_overrides(
    layout: Layout,
    overrides: Overrides,
    versions: Sequence[ArtifactVersion],
    *,
    before: Files,
    after: Files,
) -> list[str]:
    """Return a warning if the effect of the overrides on a change of the files is unknown.

    Raises:
        PermanentError: they replace one of the versions, or a field that the change sets.
    """
    origins = " or ".join(overrides.origins)
    approved_before, approved = (_index(layout, layout.render(files)) for files in (before, after))
    try:
        applied = _index(layout, overrides.render(layout, after))
        applied_before = _index(layout, overrides.render(layout, before))
    except RenderError, PermanentError:
        return [f"Gatehouse cannot render {origins}, which may override the approved change."]
    references = [item.digest for item in versions if item.artifact.kind == ArtifactKind.IMAGE]
    references += [variable.value for variable in build_variables(versions, layout.config.target)]
    overridden = [
        *_find_replaced(approved, applied, references),
        *_find_unchanged(approved_before, approved, applied_before, applied),
    ]
    if overridden:
        key, path = overridden[0]
        raise PermanentError(
            f"{origins} overrides {printable('.'.join(path))} of {key.label}, so the approved "
            "version would not run. Remove that override, and stop any tool that writes it, such as "
            "Argo CD Image Updater."
        )
    return []


def _index(layout: Layout, manifests: Sequence[Manifest]) -> _Fields:
    objects = get_stable_objects(manifests, layout.config.target)
    return {
        (key, path): value for key, item in objects.items() for path, value in index_fields(item)
    }


def _find_replaced(
    approved: _Fields, applied: _Fields, references: Collection[str]
) -> Iterator[tuple[ObjectKey, tuple[str, ...]]]:
    """Yield the fields that lose a digest or a model. An override may also rename or drop an object."""
    for reference in references:
        is_applied = any(reference in str(value) for value in applied.values())
        for field, value in approved.items():
            if reference not in str(value):
                continue
            if not is_applied or reference not in str(applied.get(field, value)):
                yield field


def _find_unchanged(
    before: _Fields, approved: _Fields, applied_before: _Fields, applied: _Fields
) -> Iterator[tuple[ObjectKey, tuple[str, ...]]]:
    """Yield the changed fields that keep another value. One such as a checksum differs, but changes."""
    for field, value in approved.items():
        if value == before.get(field) or field not in applied:
            continue
        if applied[field] != value and applied[field] == applied_before.get(field):
            yield field
