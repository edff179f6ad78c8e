"""Try the overrides on made-up versions, because a connection test has no release."""

from fnmatch import fnmatchcase
from typing import Final

from catalog.models import Artifact, ArtifactKind, ArtifactVersion
from deployments.executors.approved_rendering import THIRD_PARTY_FIELD
from deployments.executors.gitops.layout import Layout
from deployments.executors.gitops.overrides.check import check_overrides, find_overrides
from deployments.executors.live_workloads import get_full_repository
from deployments.executors.port import PermanentError
from deployments.rendering import RenderError
from deployments.rendering.diff import find_images

_LABEL: Final = "9999.0.0"
"""A chart may compare the tag as a version."""


def probe_overrides(layout: Layout) -> list[str]:
    """Like ``check_overrides``, for a new version of each of the project's images."""
    overrides = find_overrides(layout)
    if not overrides.origins:
        return []
    images = _list_registered_images(layout) or _list_rendered_images(layout)
    versions = [
        ArtifactVersion(artifact=artifact, version=_LABEL, uri=uri, digest=f"sha256:{number:064x}")
        for number, (uri, artifact) in enumerate(images.items(), 1)
    ]
    try:
        edits = layout.edit(versions, None)
    except PermanentError, RenderError:
        return []  # a dry run reports this for the real release
    files = layout.tree.files
    return check_overrides(layout, overrides, versions, before=files, after={**files, **edits})


def _list_registered_images(layout: Layout) -> dict[str, Artifact]:
    versions = ArtifactVersion.objects.filter(
        artifact__project=layout.config.target.environment.project_id,
        artifact__kind=ArtifactKind.IMAGE,
    ).exclude(uri="")
    latest = versions.order_by("artifact_id", "-pk").distinct("artifact_id")
    return {get_full_repository(row.uri): row.artifact for row in latest.select_related("artifact")}


def _list_rendered_images(layout: Layout) -> dict[str, Artifact]:
    """Before the first build, every image counts that the target does not list as a third party's."""
    patterns = THIRD_PARTY_FIELD.patterns(layout.config.target)
    excluded = [get_full_repository(pattern) for pattern in patterns]
    images = {get_full_repository(text) for item in layout.objects for text in find_images(item)}
    return {
        image: Artifact(name=image, kind=ArtifactKind.IMAGE)
        for image in sorted(images)
        if not any(fnmatchcase(image, pattern) for pattern in [*patterns, *excluded])
    }
