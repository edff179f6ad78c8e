"""Roll an environment back to a previously verified release. The current policy applies."""

from collections.abc import Collection, Mapping
from itertools import islice
from typing import Final

from catalog.errors import InvalidState
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, require_permission
from deployments.live_state.deployed_versions import get_deployed_state
from releases.actions.submit import submit
from releases.history import DeploymentHistory
from releases.models import ChangeKind, ChangeRequest, Pin, Release
from releases.quarantine.lookup import is_quarantined_expression

MAX_CANDIDATE_RELEASES: Final = 50


def get_active_pin(environment: Environment) -> Pin | None:
    """Return the environment's active rollback pin, if any."""
    pins = Pin.objects.active().filter(environment=environment)
    return pins.select_related("change_request__release").first()


def find_approved_release(environment: Environment, artifacts: Collection[str]) -> Release:
    """Return a deployed release that has these artifacts' approved versions and no replaced versions.

    Raises:
        InvalidState: none of the artifacts was ever deployed, or no release matches the approved
            state.
    """
    runs = get_deployed_state(environment.pk).runs
    approved = {version.version_id for version in runs}
    required = {version.version_id for version in runs if version.artifact in artifacts}
    names = ", ".join(sorted(artifacts))
    if not required:
        raise InvalidState(
            f"Cannot roll back {names} because {environment} has no earlier verified version."
        )
    deployed = (
        ChangeRequest.objects.filter(
            environment=environment,
            deployed_at__isnull=False,
            release__items__artifact_version__in=required,
        )
        .select_related("release")
        .prefetch_related("release__items")
        .order_by("-deployed_at")
    )
    for request in deployed[:MAX_CANDIDATE_RELEASES]:
        contained = {item.artifact_version_id for item in request.release.items.all()}
        if required <= contained <= approved:
            return request.release
    raise InvalidState(
        f"Every release that deployed {names} here also contains a version that has since been "
        "replaced. Create a release with only the versions to restore, and submit a change "
        "request for it."
    )


def find_rollback_release(
    timeline: DeploymentHistory,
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
    ids = list(islice(usable, MAX_CANDIDATE_RELEASES))
    if ids and ids[0] in loaded:
        return loaded[ids[0]]
    releases = (
        Release.objects.alias(barred=is_quarantined_expression()).filter(barred=False).in_bulk(ids)
    )
    return next((releases[pk] for pk in ids if pk in releases), None)


def roll_back(
    environment: Environment,
    *,
    reason: str,
    release: Release | None = None,
    artifact: str = "",
    by: User,
) -> ChangeRequest:
    """Submit a rollback request for the previous release, or for a given previously verified one.

    Args:
        artifact: the name of the artifact to roll back. Defaults to the most recent change.

    Raises:
        NotPermitted: without ``submit_change``.
        InvalidState: the environment has no earlier verified release.
        DomainError: ``submit`` rejects the request.
    """
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    matching = Artifact.objects.filter(project=environment.project_id).named(artifact)
    artifact_id = matching.values_list("pk", flat=True).first() if artifact else None
    if artifact and artifact_id is None:
        raise InvalidState(f"Cannot roll back {artifact!r}: the project has no such artifact.")
    target_release = release or find_rollback_release(
        DeploymentHistory.load(environment.pk), artifact_id=artifact_id
    )
    if target_release is None:
        raise InvalidState(
            f"Cannot roll back {environment} because it has no earlier verified release."
        )
    return submit(target_release, environment, kind=ChangeKind.ROLLBACK, reason=reason, by=by)
