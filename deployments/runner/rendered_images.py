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
    manifests = rendering.after
    images = sorted({image for manifest in manifests for image in find_images(manifest)})
    all_images = ArtifactVersion.objects.filter(artifact__kind=ArtifactKind.IMAGE)
    all_images = all_images.select_related("artifact")
    released = list(all_images.filter(releases=change_request.release_id))
    runs = get_deployed_state(target.environment_id).runs
    kept = all_images.filter(pk__in=[run.version_id for run in runs]).exclude(
        artifact__in=[version.artifact_id for version in released]
    )
    approved = [*released, *kept]
    known = [image for image in images if any(refers_to(image, version) for version in approved)]
    third_party = list_third_party_images(target, manifests)
    unknown = [image for image in images if image not in known and image not in third_party]
    unused = [
        str(version)
        for version in released
        if version.digest not in {run.digest for run in runs}
        and not any(refers_to(image, version) for image in known)
    ]
    running = [version for version in approved if version.digest in {run.digest for run in runs}]
    installed = {image for manifest in rendering.before for image in find_images(manifest)}
    unchanged = {image for image in installed if any(refers_to(image, row) for row in running)}
    by_tag = [image for image in known if not get_pinned_digest(image) and image not in unchanged]
    warning = (
        f"The digest is not enforced for {list_some(by_tag)}, because the manifests use the tag. "
        "Running containers are compared with the release after the deployment."
    )
    problems = list(_describe_problems(unknown, unused))
    if unknown and not approved:
        problems.append("A release without images needs them to be deployed or imported first.")
    if pinned := [image for image in unknown if _is_allowed(image.partition("@")[0], target)]:
        problems.append(
            "A third-party pattern with a tag does not match a reference with a digest, because the "
            f"runtime ignores that tag. Use {get_full_repository(printable(pinned[0]))} or "
            f"{get_full_repository(printable(pinned[0]))}@* instead."
        )
    return problems, [warning] if by_tag else []


def list_third_party_images(target: Target, manifests: Sequence[Manifest]) -> list[str]:
    """Return the references that the target or its import allows without a release."""
    images = {image for manifest in manifests for image in find_images(manifest)}
    imported = find_imported_references(target.environment_id)
    return sorted(image for image in images if image in imported or _is_allowed(image, target))


def _describe_problems(unknown: Sequence[str], unused: Sequence[str]) -> Iterator[str]:
    if unused:
        yield (
            f"The manifests do not use {list_some(unused)} of the release. Check that the value or "
            "the Kustomize image name that sets it is spelled as the manifests expect."
        )
    if unknown:
        yield (
            f"The manifests use images that are not in the release: {list_some(unknown)}. Add them to "
            "the release, or to the third-party images of the deployment target."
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
