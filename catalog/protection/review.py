"""Turn a call to an action into a proposal, and replay it once it is approved (docs/adr/0037).

An action is decorated with ``reviewed_action``. After it has authorized and validated its input, it calls
``require_second_approver`` if the change could weaken a control.
"""

import hashlib
import json
from collections.abc import Callable, Iterable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cache, wraps
from typing import Any, cast

from django.core.exceptions import ImproperlyConfigured, ObjectDoesNotExist
from django.db import transaction
from django.db.models import Model, QuerySet

from audit.recording.origin import RequestOrigin, get_request_origin, use_request_origin
from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.models import (
    ConfigChange,
    ConfigChangeState,
    Environment,
    Project,
    User,
    get_system_user,
)
from catalog.permissions import GlobalPermission, Permission, ReservedPermission
from catalog.protection.arguments import decode, encode
from catalog.protection.closing import close_config_change
from catalog.protection.diff import build_diff
from catalog.protection.errors import ApprovalRequired, ConfigChangeOutdated
from catalog.protection.proposal_context import get_proposal_context
from catalog.protection.reviewers import find_authors, find_controllers, find_reviewers
from common.plugins import load_app_modules, load_modules

_STATE_CHANGED = "The configuration has changed since this change was proposed."


class _ReviewNeeded(Exception):
    def __init__(self, change: ConfigChange, environments: list[Environment]) -> None:
        self.change = change
        self.environments = environments


@dataclass
class _Replay:
    change_id: int
    fingerprint: str
    consenting_ids: list[int]
    matched: bool = False


_replay: ContextVar[_Replay | None] = ContextVar("config_change_replay", default=None)
_actions: dict[str, Callable[..., Any]] = {}


def reviewed_action[**P, R](name: str) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Run an action in its own transaction, and store the call if it needs a second person.

    The action is defined in an app's ``actions`` package and takes the acting user as the keyword ``by``. Its
    other arguments are stored, so they must not contain secrets.

    Args:
        name: identifies the action in pending changes. Keep it when the function is renamed or moved.
    """

    def decorate(action: Callable[P, R]) -> Callable[P, R]:
        if _actions.setdefault(name, action) is not action:
            raise ImproperlyConfigured(f"Two reviewed actions are named {name!r}.")

        @wraps(action)
        def run(*args: P.args, **kwargs: P.kwargs) -> R:
            try:
                with transaction.atomic(durable=True):
                    return action(*args, **kwargs)
            except _ReviewNeeded as needed:
                change = needed.change
                change.action = name
                change.proposed_by = cast("User", kwargs.pop("by"))
                change.arguments = encode([args, kwargs])
                raise ApprovalRequired(_propose(change, needed.environments)) from None

        return run

    return decorate


@cache
def reviewed_actions() -> Mapping[str, Callable[..., Any]]:
    """Return the undecorated actions by name, including those that this process has not imported yet."""
    packages = [module for module in load_app_modules("actions") if hasattr(module, "__path__")]
    load_modules(*packages, recursive=True)
    return _actions


def require_second_approver(  # noqa: PLR0913 -- one argument per part of the proposal
    *,
    summary: str,
    before: Mapping[str, Any],
    after: Mapping[str, Any],
    permission: Permission | GlobalPermission | ReservedPermission,
    project: Project | None = None,
    environments: Iterable[Environment] = (),
    subjects: Iterable[User] = (),
    consenting: Iterable[User] = (),
    details: tuple[Project, Mapping[str, Any], Mapping[str, Any]] | None = None,
) -> None:
    """Return only if a second person approved exactly this change. Call it at most once per action.

    Args:
        summary: one line without personal data.
        before: the state that the change starts from, as JSON values.
        after: the state that it leads to.
        permission: what qualifies a reviewer.
        project: the project whose members can see the change; None if it is organization-wide.
        environments: the protected environments that it affects.
        subjects: the users who gain from the change or whose data appears in the diff.
        consenting: the users who can be the second person in any case, unless they proposed it.
        details: a project, and further states before and after that only its members can see.

    Raises:
        ConfigChangeOutdated: the approved change had a different diff or affected other environments.
    """
    affected = sorted(set(environments), key=lambda environment: environment.pk)
    state = [summary, before, after, permission.value, [environment.pk for environment in affected]]
    diff: list[dict[str, Any]] = build_diff(before, after)
    if details:
        restricted = [{**row, "project": details[0].pk} for row in build_diff(*details[1:])]
        state.append(restricted)
        diff += restricted
    serialized = json.dumps(state, sort_keys=True, default=str)
    fingerprint = hashlib.sha256(serialized.encode()).hexdigest()
    consenting_ids = {user.pk for user in consenting}
    if replay := _replay.get():
        if replay.fingerprint != fingerprint or not consenting_ids.issuperset(
            replay.consenting_ids
        ):
            raise ConfigChangeOutdated(_STATE_CHANGED)
        replay.matched = True
        return
    change = ConfigChange(
        project=project,
        summary=summary,
        diff=diff,
        fingerprint=fingerprint,
        permission=permission.value,
        subject_ids=sorted({user.pk for user in subjects}),
        consenting_ids=sorted(consenting_ids),
    )
    raise _ReviewNeeded(change, affected)


@transaction.atomic(durable=True)
def _propose(change: ConfigChange, environments: list[Environment]) -> ConfigChange:
    duplicates = ConfigChange.objects.pending().filter(
        proposed_by=change.proposed_by,
        action=change.action,
        arguments=change.arguments,
        fingerprint=change.fingerprint,
    )
    if duplicate := duplicates.first():
        return duplicate
    if not get_proposal_context().stores_proposals:
        return change
    return save_proposal(change, environments)


def save_proposal(change: ConfigChange, environments: list[Environment]) -> ConfigChange:
    """Store a new configuration change in the caller's transaction, and notify its reviewers."""
    change.review = get_proposal_context().review
    change.author_ids = sorted(find_authors(change.proposed_by))
    if change.consenting_ids:
        change.consenting_ids = sorted(
            {*change.consenting_ids} - find_controllers(change.proposed_by)
        )
    change.save(force_insert=True)
    change.environments.set(environments)
    change.notified_ids = [user.pk for user in find_reviewers(change)]
    change.save(update_fields=["notified_ids"])
    record(
        CatalogEvent.CONFIG_CHANGE_PROPOSED,
        subject=change,
        by=change.proposed_by,
        summary=change.summary,
    )
    return change


def find_proposals(action: str, subject: Model) -> QuerySet[ConfigChange]:
    """Return the pending calls of the action that have the row as their first argument."""
    return ConfigChange.objects.pending().filter(action=action, arguments__0__0=encode(subject))


def cancel_proposals(action: str, subject: Model, reason: str) -> None:
    """Close the pending calls that can no longer be applied, in the caller's transaction."""
    close_proposals(find_proposals(action, subject), reason)


def is_replaying() -> bool:
    """Return whether the running action applies an approved change."""
    return _replay.get() is not None


def close_proposals(changes: QuerySet[ConfigChange], reason: str) -> None:
    """One that a reviewer is deciding on is left to that decision, which waits for the caller's locks."""
    changes = changes.select_for_update(no_key=True, skip_locked=True)
    if replay := _replay.get():
        changes = changes.exclude(pk=replay.change_id)
    for change in changes:
        close_config_change(change, ConfigChangeState.OUTDATED, reason, by=get_system_user())


@transaction.atomic
def replay_action(change: ConfigChange) -> int | None:
    """Run the stored call as its proposer, with all of the action's checks. Changes nothing on failure.

    Returns the ID of the row that the action returned, if any.

    Raises:
        ConfigChangeOutdated: the action would now do something other than what the diff shows.
        DomainError: the action rejects the call.
    """
    try:
        # Older rows store a dotted path that ends in the name.
        action = reviewed_actions()[change.action.rpartition(".")[2]]
        args, kwargs = decode(change.arguments)
    except LookupError, ObjectDoesNotExist:
        raise ConfigChangeOutdated(_STATE_CHANGED) from None
    replay = _Replay(change.pk, change.fingerprint, change.consenting_ids)
    token = _replay.set(replay)
    origin = get_request_origin()
    try:
        # The reviewer's IP address and token must not be attributed to the proposer.
        with use_request_origin(RequestOrigin(origin.channel, origin.request_id)):
            result = action(*args, **kwargs, by=change.proposed_by)
    finally:
        _replay.reset(token)
    if not replay.matched:
        raise ConfigChangeOutdated(_STATE_CHANGED)
    pk = getattr(result, "pk", None)
    return pk if isinstance(pk, int) else None
