"""Back to what was verified in an environment before, in one step. Policy is asked as of today."""

from collections.abc import Collection, Mapping
from itertools import islice
from typing import Final

from catalog.errors import WrongMoment
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, require
from deployments.running import runs_in
from releases.actions.submit import submit
from releases.bars import is_barred
from releases.history import Timeline
from releases.models import ChangeKind, ChangeRequest, Pin, Release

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


def way_back(
    timeline: Timeline,
    *,
    artifact_id: int | None = None,
    subject_only: bool = False,
    loaded: Mapping[int, Release | None] = {},
) -> Release | None:
    """Return the newest earlier good state of the artifacts that changed last; at most one query.

    Releases that would leave those artifacts unchanged are skipped, as are quarantined ones.

    Args:
        artifact_id: roll back this artifact instead of the latest change.
        subject_only: also skip releases that would undo an unrelated deployment of another artifact.
        loaded: releases that the caller has read, by ID, with None for quarantined ones; saves the query.
    """
    change = timeline.last_change(None if artifact_id is None else [artifact_id])
    if change is None:
        return None
    changed = timeline.changed_by(change)
    targets = timeline.rollback_targets(changed if artifact_id is None else {artifact_id})
    candidates = (
        target.release_id
        for target in targets
        if not subject_only or timeline.changes(target.digests) <= changed
    )
    usable = (pk for pk in candidates if pk not in loaded or loaded[pk] is not None)
    ids = list(islice(usable, MOST_RELEASES))
    if ids and ids[0] in loaded:
        return loaded[ids[0]]
    releases = Release.objects.alias(barred=is_barred()).filter(barred=False).in_bulk(ids)
    return next((releases[pk] for pk in ids if pk in releases), None)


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
    named = Artifact.objects.filter(project=environment.project_id, name=artifact)
    artifact_id = named.values_list("pk", flat=True).first() if artifact else None
    if artifact and artifact_id is None:
        raise WrongMoment(f"Cannot roll back {artifact!r}: the project has no such artifact.")
    wanted = release or way_back(Timeline.load(environment.pk), artifact_id=artifact_id)
    if wanted is None:
        raise WrongMoment(
            f"Nothing else was verified in {environment} before, so there is no way back."
        )
    return submit(wanted, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)
