"""Point the image references in parsed YAML at a release's digests."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.executors.kubernetes.workloads.containers import build_image_reference
from deployments.executors.live_workloads import get_full_repository, get_repository
from deployments.executors.port import PermanentError


@dataclass(frozen=True)
class Image:
    """An image of the release. The tag is only for readers, because the digest takes precedence."""

    artifact: str
    repository: str
    tag: str
    digest: str


def get_images(versions: Sequence[ArtifactVersion]) -> list[Image]:
    """Return the images among the versions.

    Raises:
        PermanentError: the release cannot be written to a repository.
    """
    images: list[Image] = []
    for version in sorted(versions, key=lambda version: version.artifact.name):
        if version.artifact.kind == ArtifactKind.CHART:
            raise PermanentError(
                f"The GitOps executor deploys images and models, but {version} is a chart. "
                "Create a release without it, and keep it in the repository."
            )
        if version.artifact.kind != ArtifactKind.IMAGE:
            continue
        repository = get_repository(build_image_reference(version))
        if other := _find_image(images, repository):
            raise PermanentError(
                f"{other.artifact} and {version.artifact.name} are both in {repository}, so their "
                "references cannot be told apart. Give each image a repository of its own."
            )
        tag = version.uri.partition("@")[0].rpartition("/")[2].partition(":")[2] or version.version
        tag = re.sub(r"^\W|[^\w.-]", "_", tag, flags=re.ASCII)
        images.append(Image(version.artifact.name, repository, tag, version.digest))
    return images


def _find_image(images: Sequence[Image], reference: Any) -> Image | None:
    wanted = get_full_repository(reference) if isinstance(reference, str) else None
    return next((item for item in images if get_full_repository(item.repository) == wanted), None)


def pin_references(node: Any, images: Sequence[Image]) -> Any:
    """Return a copy of manifests in which image references have the new digests."""
    if isinstance(node, list):
        return [pin_references(item, images) for item in node]
    if not isinstance(node, dict):
        return node
    pinned = {key: pin_references(value, images) for key, value in node.items()}
    name = node.get("repository") or (node.get("image") if "tag" in node else None)
    registry = node.get("registry")
    if image := _find_image(images, f"{registry}/{name}" if registry else name):
        if (
            "digest" not in node
        ):  # custom resources usually join the repository and the tag with a colon
            return pinned | {"tag": f"{image.tag}@{image.digest}"}
        return pinned | ({"tag": image.tag} if node.get("tag") else {}) | {"digest": image.digest}
    for key, value in node.items():
        if str(key).lower().endswith("image") and (image := _find_image(images, value)):
            repository = get_repository(value)
            tag = f":{image.tag}" if value.startswith(f"{repository}:") else ""
            pinned[key] = f"{repository}{tag}@{image.digest}"
    return pinned


def pin_kustomization(kustomization: dict[str, Any], images: Sequence[Image]) -> dict[str, Any]:
    """Return a copy with each image's digest in ``images`` (Kustomize's ``api/types/image.go``)."""
    entries = [dict(entry) for entry in kustomization.get("images") or []]
    for image in images:
        matches = [
            entry
            for entry in entries
            if _find_image([image], entry.get("newName") or entry.get("name"))
        ]
        if not matches:
            matches = [entry for entry in entries if entry.get("name") == image.artifact]
            for entry in matches:  # a placeholder that is named after the artifact
                entry["newName"] = image.repository
        if not matches:
            entries.append({"name": image.repository, "digest": image.digest})
        for entry in matches:
            entry["digest"] = image.digest
            if "newTag" in entry:
                entry["newTag"] = image.tag
    return kustomization | {"images": entries}
