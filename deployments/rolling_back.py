"""Back to what was verified in an environment before, in one step. Policy is asked as of today."""

from collections.abc import Collection
from typing import Final

from django.db.models import Exists, OuterRef

from catalog.errors import WrongMoment
from catalog.models import ArtifactVersion, Environment, User
from catalog.permissions import Permission, require
from deployments.running import Now, runs_in
from releases.actions.submit import submit
from releases.bars import is_barred
from releases.models import ChangeKind, ChangeRequest, Pin, Release, ReleaseItem
from releases.states import ChangeRequestState

MOST_RELEASES: Final = 50


def pin_of(environment: Environment) -> Pin | None:
    """Return what keeps the environment at what it was rolled back to, if anything does."""
    pins = Pin.objects.holding().filter(environment=environment)
    return pins.select_related("change_request__release").first()


def release_of_now(environment: Environment, artifacts: Collection[str]) -> Release:
    """Return a release that was deployed there, with these artifacts and nothing that was replaced since.

    Raises:
        WrongMoment: none of them ever arrived there, or no release holds just what is approved.
    """
    runs = runs_in(environment.pk).runs
    approved = {each.version_id for each in runs}
    wanted = {each.version_id for each in runs if each.artifact in artifacts}
    named = ", ".join(sorted(artifacts))
    if not wanted:
        raise WrongMoment(
            f"Nothing else of {named} was verified in {environment} before, so there is no way back."
        )
    deployed = (
        ChangeRequest.objects.filter(
            environment=environment,
            deployed_at__isnull=False,
            release__items__artifact_version__in=wanted,
        )
        .select_related("release")
        .prefetch_related("release__items")
        .order_by("-deployed_at")
    )
    for request in deployed[:MOST_RELEASES]:
        contained = {item.artifact_version_id for item in request.release.items.all()}
        if wanted <= contained <= approved:
            return request.release
    raise WrongMoment(
        f"Every release that brought {named} here also holds something that was replaced since. Seal a "
        "release with just what is to be put back, and ask for that."
    )


def way_back(environment: Environment, now: Now, *, artifact: str = "") -> Release | None:
    """Return the newest release that ran there with other bytes of what changed last; one query.

    A release of other artifacts alone is no way back: it would leave running what is to go. What was rolled
    back, or barred since, is passed over.

    Args:
        now: what runs there.
        artifact: the one that is to go back, whatever arrived last.
    """
    if now.number is None:
        return None
    named = [each for each in now.runs if each.artifact == artifact]
    last = named or [each for each in now.runs if each.number == now.number]
    deployed = ChangeRequest.objects.filter(
        environment=environment, state=ChangeRequestState.DEPLOYED
    )
    to_go = ArtifactVersion.objects.filter(pk__in=[each.version_id for each in last])
    if not named:  # what another release had there already has not changed
        before = deployed.exclude(release__content_digest=now.content_digest)
        to_go = to_go.exclude(Exists(before.filter(release__artifact_versions=OuterRef("pk"))))
    others = ReleaseItem.objects.filter(
        release=OuterRef("release"), artifact_version__artifact__in=to_go.values("artifact")
    ).exclude(artifact_version__digest__in=[each.digest for each in last])
    ways = deployed.filter(Exists(others)).annotate(barred=is_barred("release__"))
    newest = ways.filter(barred=False).select_related("release").order_by("-deployed_at").first()
    return newest.release if newest else None


def roll_back(
    environment: Environment,
    *,
    reason: str,
    release: Release | None = None,
    artifact: str = "",
    by: User,
) -> ChangeRequest:
    """Ask for the release that ran there before, or for a named one that was verified there.

    Args:
        artifact: the one that is to go back, where somebody knows; else what arrived last.

    Raises:
        NotPermitted: without ``submit_change``.
        WrongMoment: nothing else was verified there before.
        DomainError: as ``submit`` refuses.
    """
    require(Permission.SUBMIT_CHANGE, by, environment)
    wanted = release or way_back(environment, runs_in(environment.pk), artifact=artifact)
    if wanted is None:
        raise WrongMoment(
            f"Nothing else was verified in {environment} before, so there is no way back."
        )
    return submit(wanted, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)
