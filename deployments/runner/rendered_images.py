"""Compare the images in rendered manifests with the release."""

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

from catalog.models import ArtifactKind, ArtifactVersion
from common.text_lists import join_first
from deployments.executors.approved_rendering import THIRD_PARTY_FIELD
from deployments.executors.live_comparison import refers_to
from deployments.executors.live_workloads import get_full_repository, get_pinned_digest
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.imports import find_imported_references
from deployments.models import Target
from deployments.rendering import Manifest, Rendering
from deployments.rendering.comparison import printable
from deployments.rendering.diff import find_images
from releases.models import ChangeRequest

_MAX_LISTED = 5


def list_some(names: Sequence[str]) -> str:
    return join_first([*map(printable, names)], _MAX_LISTED)


def check_images(
    change_request: ChangeRequest, target: Target, rendering: Rendering
) -> tuple[list[str], list[str]]:
    """Return the problems and the warnings.

    Each image must be in the release, deployed already and not replaced by the release, or allowed by
    the target. Each new image of the release must be used. A tag that stays as it is gets no warning.
    """
    runs = get_deployed_state(target.environment_id).runs
    running_digests = {run.digest for run in runs}
    released, kept = _load_image_versions(change_request, [run.version_id for run in runs])
    approved = [*released, *kept]
    images = _list_images(rendering.after)
    known = _select_references(images, approved)

    new = [version for version in released if version.digest not in running_digests]
    problems = list(_describe_unused(new, known))
    allowed = {*known, *list_third_party_images(target, rendering.after)}
    unknown = [image for image in images if image not in allowed]
    problems += _describe_unknown(unknown, target, has_images=bool(approved))

    running = [version for version in approved if version.digest in running_digests]
    unchanged = _select_references(_list_images(rendering.before), running)
    return problems, list(_describe_tags(known, unchanged))


def list_third_party_images(target: Target, manifests: Sequence[Manifest]) -> list[str]:
    """Return the references that the target or its import allows without a release."""
    imported = find_imported_references(target.environment_id)
    images = _list_images(manifests)
    return [image for image in images if image in imported or _is_allowed(image, target)]


def _load_image_versions(
    change_request: ChangeRequest, deployed_ids: Sequence[int]
) -> tuple[list[ArtifactVersion], list[ArtifactVersion]]:
    """Return the release's images, and the deployed ones that it does not replace."""
    images = ArtifactVersion.objects.filter(artifact__kind=ArtifactKind.IMAGE)
    images = images.select_related("artifact")
    released = list(images.filter(releases=change_request.release_id))
    replaced = [version.artifact_id for version in released]
    return released, list(images.filter(pk__in=deployed_ids).exclude(artifact__in=replaced))


def _list_images(manifests: Sequence[Manifest]) -> list[str]:
    return sorted({image for manifest in manifests for image in find_images(manifest)})


def _select_references(images: Sequence[str], versions: Sequence[ArtifactVersion]) -> list[str]:
    return [image for image in images if any(refers_to(image, version) for version in versions)]


def _describe_unused(versions: Sequence[ArtifactVersion], images: Sequence[str]) -> Iterator[str]:
    unused = [str(version) for version in versions if not _select_references(images, [version])]
    if unused:
        yield (
            f"The manifests do not use {list_some(unused)} of the release. Check that the value or "
            "the Kustomize image name that sets it is spelled as the manifests expect."
        )


def _describe_unknown(unknown: Sequence[str], target: Target, *, has_images: bool) -> Iterator[str]:
    if not unknown:
        return
    yield (
        f"The manifests use images that are not in the release: {list_some(unknown)}. Add them to "
        "the release, or to the third-party images of the deployment target."
    )
    if not has_images:
        yield "A release without images needs them to be deployed or imported first."
    pinned = [image for image in unknown if _is_allowed(image.partition("@")[0], target)]
    if pinned:
        repository = get_full_repository(printable(pinned[0]))
        yield (
            "A third-party pattern with a tag does not match a reference with a digest, because the "
            f"runtime ignores that tag. Use {repository} or {repository}@* instead."
        )


def _describe_tags(images: Sequence[str], unchanged: Sequence[str]) -> Iterator[str]:
    by_tag = [image for image in images if not get_pinned_digest(image) and image not in unchanged]
    if by_tag:
        yield (
            f"The digest is not enforced for {list_some(by_tag)}, because the manifests use the tag. "
            "Running containers are compared with the release after the deployment."
        )


def _is_allowed(image: str, target: Target) -> bool:
    repository = get_full_repository(image)
    name = image.partition("@")[0].rpartition("/")[2]
    tagged = f"{repository}:{name.partition(':')[2] or 'latest'}"
    digest = get_pinned_digest(image)
    # A runtime ignores the tag next to a digest, so a pattern with a tag cannot vouch for it.
    names = (repository, f"{repository}@{digest}") if digest else (repository, tagged, image)
    sidecars = target.options.get("sidecars", "").replace(",", " ").split()
    return repository in map(get_full_repository, sidecars) or any(
        pattern == image or any(fnmatchcase(name, pattern) for name in names)
        for pattern in THIRD_PARTY_FIELD.patterns(target)
    )
