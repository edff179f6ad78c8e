"""The images that an environment may run: the deployed ones and those of a cleared deployment."""

from collections.abc import Iterator
from dataclasses import dataclass

from django.db.models import Q

from catalog.models import ArtifactKind, ArtifactVersion, Bar, Environment
from deployments.admission.client import ImageInUse
from deployments.executors.gitops.delivery import find_unmerged_step
from deployments.lifecycle.pipeline_runs import is_deployed_manually
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment
from releases.clearance import check_clearance
from releases.quarantine.lookup import find_release_quarantines, get_active_quarantines
from releases.state_history.reader import find_last_success


@dataclass(frozen=True)
class ApprovedImage:
    """An approved image version and the number of the change request that brought it.

    Attributes:
        may_be_set: whether templates may change to it. Otherwise, only pods may start with it.
    """

    version: ArtifactVersion
    number: int
    may_be_set: bool = True


def find_approved_images(
    environment: Environment, deployment: Deployment | None
) -> list[ApprovedImage]:
    """Return the approved images. ``deployment`` is the one in progress.

    A quarantined image keeps running, but only Gatehouse's own rollback of a failed deployment may
    change a template back to it.
    """
    incoming = list(find_incoming_images(deployment)) if deployment else []
    state = get_deployed_state(environment.pk)
    numbers = {run.version_id: run.number for run in state.runs if run.kind == ArtifactKind.IMAGE}
    versions = list(ArtifactVersion.objects.filter(pk__in=numbers))
    quarantines = Bar.objects.active().for_digests(
        [version.digest for version in versions], environment.project_id
    )
    may_roll_back = deployment is not None and not is_deployed_manually(deployment.change_request)
    quarantined = set() if may_roll_back else set(quarantines.values_list("digest", flat=True))
    return incoming + [
        ApprovedImage(version, numbers[version.pk], version.digest not in quarantined)
        for version in versions
    ]


def find_incoming_images(deployment: Deployment) -> Iterator[ApprovedImage]:
    """Yield the images of a deployment in progress, unless it may no longer apply them."""
    request = deployment.change_request
    versions = list(request.release.artifact_versions.select_related("artifact"))
    if get_active_quarantines(find_release_quarantines(request.release, versions)):
        return
    if _has_lost_clearance(deployment):
        return
    for version in versions:
        if version.artifact.kind == ArtifactKind.IMAGE:
            yield ApprovedImage(version, request.number)


def _has_lost_clearance(deployment: Deployment) -> bool:
    """A deployer or a merge can take days, and a freeze that starts meanwhile applies."""
    request = deployment.change_request
    if step := find_unmerged_step(deployment):
        return not (step.is_open and check_clearance(request).granted)
    awaits_deployer = request.run_cleared_at is None and is_deployed_manually(request)
    return awaits_deployer and not check_clearance(request).granted


def find_imported_images(environment: Environment) -> Iterator[ImageInUse]:
    """Yield what approved imports listed, which includes workloads that have no pods."""
    imports = Deployment.objects.filter(
        environment=environment, change_request__imported__has_key="containers"
    )
    for containers, artifacts in imports.values_list(
        "change_request__imported__containers", "change_request__imported__source__artifacts"
    ):
        for container in containers:
            yield ImageInUse(container["workload"], container["image"], container["digest"])
        for artifact in artifacts or ():
            if artifact["kind"] == ArtifactKind.IMAGE:
                yield ImageInUse(artifact["name"], artifact["uri"], artifact["digest"])


def find_third_party_images(environment: Environment) -> dict[str, int]:
    """Return the references outside the release in the deployed and the incoming manifests.

    The target allows them by pattern, but only the exact references of an approved diff are admitted.
    """
    return _find_listed(environment, "third_party_images", "references")


def find_test_images(environment: Environment) -> dict[str, int]:
    """Return the references in the ``helm test`` hooks of the deployed and the incoming chart."""
    images = _find_listed(environment, "test_images", "test_images")
    digests = [image.partition("@")[2] for image in images if "@" in image]
    quarantines = Bar.objects.active().for_digests(digests, environment.project_id)
    quarantined = set(quarantines.values_list("digest", flat=True)) if digests else set()
    return {
        image: number
        for image, number in images.items()
        if image.partition("@")[2] not in quarantined
    }


def _find_listed(environment: Environment, in_diff: str, in_import: str) -> dict[str, int]:
    """Return the change request for each reference under these keys of its diff or its import."""
    deployments = Deployment.objects.filter(environment=environment)
    state = find_last_success(environment.pk)
    latest = [state.deployment_id] if state else []
    incoming = [row.pk for row in deployments.unfinished() if not _has_lost_clearance(row)]
    rows = deployments.filter(Q(pk__in=latest) | Q(pk__in=incoming)).values_list(
        "change_request",
        f"change_request__dry_run__diff__{in_diff}",
        f"change_request__imported__source__{in_import}",
    )
    return {image: number for number, *lists in rows for images in lists for image in images or ()}
