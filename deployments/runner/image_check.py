"""Check that a release's images exist, before approval and before deploying.

Only images in the project's own registries are checked. Call these functions outside a transaction.
"""

from collections.abc import Collection, Sequence
from datetime import timedelta
from typing import Final

from django.db.models import QuerySet
from django.utils import timezone

from catalog.artifacts.registries import get_registries, locate_image, open_repository
from catalog.models import ArtifactVersion, Environment, ImageCheck, ImageCheckResult, OciRegistry
from common.db.compiled_query import compiled_query
from common.oci.errors import ContentNotFound, RegistryError, RegistryUnavailable
from common.oci.references import Reference
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.sources.platforms import select_unread_images
from releases.actions.record_image_check import record_image_check
from releases.context.dry_run import DryRunResult
from releases.models import ChangeKind, ChangeRequest
from releases.states import APPROVED_STATES

RESULT_LIFETIME: Final = timedelta(seconds=30)
MAX_RETRY_AFTER_SECONDS: Final = 600


def check_images_before_start(number: int) -> None:
    """Refresh the checks of an approved request. ``releases.blockers.missing_image`` reads them."""
    for change_request in _load_approved_request(number):
        _check_images(change_request)


@compiled_query("release")
def _load_approved_request(number: int) -> QuerySet[ChangeRequest]:
    return ChangeRequest.objects.filter(
        number=number, state__in=APPROVED_STATES, project__oci_registries__isnull=False
    )[:1]


def check_images_before_approval(change_request: ChangeRequest) -> tuple[DryRunResult, str]:
    """Return the images' part of the dry run. The message is empty if there is nothing to check."""
    checks = _check_images(change_request)
    problems = [check for check in checks if check.result != ImageCheckResult.FOUND]
    if not problems:
        names = ", ".join(str(check.version) for check in checks)
        return DryRunResult.ACCEPTED, names and f"Found in the registry: {names}."
    results = {check.result for check in problems}
    message = " ".join(check.message for check in problems)
    if ImageCheckResult.MISSING in results:
        return DryRunResult.REFUSED, message
    if change_request.kind != ChangeKind.PROMOTION:
        return DryRunResult.ACCEPTED, message
    is_outage = results == {ImageCheckResult.UNAVAILABLE}
    return DryRunResult.NO_ANSWER if is_outage else DryRunResult.REFUSED, message


def read_deployed_platforms(environment: Environment, reported: Collection[str]) -> None:
    """Check the images that were deployed before their registry was connected, unless they were reported."""
    if registries := get_registries(environment.project_id):
        deployed = [run.version_id for run in get_deployed_state(environment.pk).applied]
        unread = select_unread_images().filter(pk__in=deployed).exclude(digest__in=reported)
        _check_versions(unread, registries)


def _check_images(change_request: ChangeRequest) -> list[ImageCheck]:
    registries = get_registries(change_request.project_id)
    if change_request.imported or not registries:  # an import pulls nothing
        return []
    return _check_versions(change_request.release.artifact_versions.all(), registries)


def _check_versions(
    versions: QuerySet[ArtifactVersion], registries: Sequence[OciRegistry]
) -> list[ImageCheck]:
    versions = versions.select_related("artifact").order_by("pk")
    earlier = ImageCheck.objects.filter(version__in=versions, registry__in=registries)
    stored = earlier.select_related("version__artifact").in_bulk()
    outages: dict[str, RegistryUnavailable] = {}
    checks = []
    for version in versions:
        if location := locate_image(version, registries):
            reference, registry = location
            check = stored.get(version.pk)
            if check is None or check.valid_until <= timezone.now():
                was_found = check is not None and check.result == ImageCheckResult.FOUND
                new = ImageCheck(version=version, registry=registry)
                check = _run_check(new, reference, outages, was_found=was_found)
            checks.append(check)
    return checks


def _run_check(
    check: ImageCheck,
    reference: Reference,
    outages: dict[str, RegistryUnavailable],
    *,
    was_found: bool,
) -> ImageCheck:
    """Ask the registry, unless it has just failed for another image.

    The manifest is downloaded only to learn the image's platforms.
    """
    version, lifetime = check.version, RESULT_LIFETIME
    check.result, check.checked_at = ImageCheckResult.FOUND, timezone.now()
    platforms: dict[str, str] = {}
    try:
        if reference.host not in outages:
            client = open_repository(reference, check.registry)
            if was_found or version.platform_digests:
                client.check_manifest_exists(version.digest)
            else:
                platforms = client.get_manifest(version.digest).platforms
    except ContentNotFound as error:
        check.result = ImageCheckResult.MISSING
        check.message = f"{version}: {error.message} Push it again, or use another version."
    except RegistryUnavailable as error:
        outages[reference.host] = error
    except RegistryError as error:
        check.result = ImageCheckResult.FAILED
        check.message = f"Cannot check that {version} exists. {error.message}"
    if outage := outages.get(reference.host):
        check.result = ImageCheckResult.UNAVAILABLE
        check.message = f"Cannot check that {version} exists. {outage.message}"
        retry_after = min(outage.retry_after or 0, MAX_RETRY_AFTER_SECONDS)
        lifetime = max(lifetime, timedelta(seconds=retry_after))
    check.valid_until = timezone.now() + lifetime
    record_image_check(check, platforms)
    return check
