"""Open a change request as the system account, for an automatic promotion, a monitoring rule or an alert.

It is an ordinary request: gates, approvals and the calendar apply. It records the accounts and unconfirmed
credentials that caused it, which count as its requesters.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Any

from catalog.access.issuers import find_issuers
from catalog.errors import InvalidState
from catalog.models import ArtifactKind, Environment, User, UserKind, get_system_user
from catalog.permissions import Permission, has_permission
from common.governance import Safeguard, governed
from models_registry.models import ModelVersion
from releases.actions.submit import open_change_request
from releases.contents.version_changes import VersionChange
from releases.errors import AlreadyRequested, IncompatibleModel, Quarantined
from releases.history.promotions import (
    find_promotion_conflict,
    find_request_with_content,
    load_version_changes,
)
from releases.history.rollback_plans import RollbackPlan
from releases.model_review.compatibility import explain_incompatible
from releases.model_review.signatures import CODE_KINDS
from releases.models import ChangeRequest, Release
from releases.policy.baselines.effective import get_effective_policy
from releases.quarantine.lookup import check_not_quarantined, load_release_versions
from releases.states import ACTIVE_STATES, ChangeRequestState


@dataclass(frozen=True)
class RequestCause:
    """Who is behind an automatic request.

    Attributes:
        accounts: the IDs of the accounts whose actions led to it.
        confirmation_ids: of the unconfirmed credentials, alert sources and rules that led to it.
    """

    accounts: Collection[int] = ()
    confirmation_ids: Collection[int] = ()

    def get_actor(self) -> User:
        """Return the system account, acting with the unconfirmed credentials."""
        actor = get_system_user()
        actor.confirmation_ids = list(self.confirmation_ids)
        return actor


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def open_automatic_request(
    release: Release | RollbackPlan,
    environment: Environment,
    cause: RequestCause,
    *,
    replaces: ChangeRequest | None = None,
    **fields: Any,
) -> ChangeRequest:
    """Open the request in the caller's transaction, which has locked the environment.

    Args:
        replaces: an open request for the same content, which the new one supersedes.
        fields: as for ``open_change_request``.

    Raises:
        InvalidState: a promotion must not be opened automatically. The message has no text that a user
            entered.
    """
    if isinstance(release, Release):
        _check_environment(environment, cause)
        changes = _check_content(release, environment, replaces)
        promotion = fields.get("promotion")
        if promotion is None or promotion.initiator.kind == UserKind.SYSTEM:
            _check_models(changes, environment)
    return open_change_request(
        release, environment, caused_by=set(cause.accounts), by=cause.get_actor(), **fields
    )


def _check_environment(environment: Environment, cause: RequestCause) -> None:
    if not environment.protected or get_effective_policy(environment).always_requires_approval:
        return
    # Otherwise one administrator could insert an environment before it and deploy through that.
    user_ids = {*cause.accounts, *find_issuers(cause.confirmation_ids).values()}
    users = User.objects.filter(pk__in=user_ids).exclude(kind=UserKind.SYSTEM)
    # A request without any account behind it comes from a model registry, whose users are unknown.
    if not users or not all(
        has_permission(user, Permission.SUBMIT_CHANGE, environment) for user in users
    ):
        raise InvalidState(
            f"{environment.name} is protected and can deploy without approval, and the original "
            "requester does not have permission to submit change requests there."
        )


def _check_content(
    release: Release, environment: Environment, replaces: ChangeRequest | None
) -> list[VersionChange]:
    try:
        check_not_quarantined(release, load_release_versions(release.pk))
    except Quarantined:
        raise InvalidState("It contains quarantined content.") from None
    changes = load_version_changes(release.base or release, environment)
    if not changes:
        raise AlreadyRequested(f"It is already deployed to {environment.name}.")
    if conflict := find_promotion_conflict(changes, environment):
        raise InvalidState(conflict.message)
    states = [*ACTIVE_STATES, ChangeRequestState.WITHDRAWN]
    if other := find_request_with_content(changes, environment, states, besides=replaces):
        state = other.get_state_display().lower()
        raise AlreadyRequested(f"{other.label} has the same content ({state}).")
    return changes


def _check_models(changes: Sequence[VersionChange], environment: Environment) -> None:
    """Stop a model that no person or pipeline asked for, if it breaks its callers."""
    kinds = {change.to.artifact.kind for change in changes}
    if ArtifactKind.MODEL not in kinds or not kinds.isdisjoint(CODE_KINDS):
        return
    records = ModelVersion.objects.filter(artifact_version__in=[change.to for change in changes])
    for pk, message in explain_incompatible(list(records), [environment]).items():
        raise IncompatibleModel(message, pk)
