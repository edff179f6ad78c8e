"""Open a change request as the system account, for an automatic promotion, a monitoring rule or an alert.

It is an ordinary request: gates, approvals and the calendar apply. It records the accounts and unconfirmed
credentials that caused it, which count as its requesters.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from catalog.access.issuers import find_issuers
from catalog.errors import InvalidState
from catalog.models import Environment, User, UserKind, get_system_user
from catalog.permissions import Permission, has_permission
from common.governance import Safeguard, governed
from releases.actions.submit import open_change_request
from releases.errors import Quarantined
from releases.history.promotions import (
    find_promotion_conflict,
    find_request_with_content,
    load_version_changes,
)
from releases.history.rollback_plans import RollbackPlan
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
    release: Release | RollbackPlan, environment: Environment, cause: RequestCause, **fields: Any
) -> ChangeRequest:
    """Open the request in the caller's transaction, which has locked the environment.

    Args:
        fields: as for ``open_change_request``.

    Raises:
        InvalidState: a promotion must not be opened automatically. The message has no text that a user
            entered.
    """
    if isinstance(release, Release):
        _check_environment(environment, cause)
        _check_content(release, environment)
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


def _check_content(release: Release, environment: Environment) -> None:
    try:
        check_not_quarantined(release, load_release_versions(release.pk))
    except Quarantined:
        raise InvalidState("It contains quarantined content.") from None
    changes = load_version_changes(release.base or release, environment)
    if not changes:
        raise InvalidState(f"It is already deployed to {environment.name}.")
    if conflict := find_promotion_conflict(changes, environment):
        raise InvalidState(conflict.message)
    states = [*ACTIVE_STATES, ChangeRequestState.WITHDRAWN]
    if other := find_request_with_content(changes, environment, states):
        state = other.get_state_display().lower()
        raise InvalidState(f"{other.label} has the same content ({state}).")
