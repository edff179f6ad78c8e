"""Approve or reject a proposed configuration change."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import Conflict, InvalidInput, InvalidState, NotFound, NotPermitted
from catalog.models import ConfigChange, ConfigChangeState, User, get_system_user
from catalog.protection.errors import ConfigChangeOutdated
from catalog.protection.review import replay_action
from catalog.protection.reviewers import can_reject, get_approval_denial

MAX_COMMENT_LENGTH = 2000

_EVENTS = {
    ConfigChangeState.APPLIED: CatalogEvent.CONFIG_CHANGE_APPROVED,
    ConfigChangeState.REJECTED: CatalogEvent.CONFIG_CHANGE_REJECTED,
    ConfigChangeState.OUTDATED: CatalogEvent.CONFIG_CHANGE_OUTDATED,
}


def approve_config_change(change: ConfigChange, *, comment: str = "", by: User) -> ConfigChange:
    """Apply the change on behalf of its proposer.

    Raises:
        NotPermitted: ``by`` is not a qualified second person.
        ConfigChangeOutdated: the starting state changed, or the proposer lost the permission. The change
            is closed and must be proposed again.
        WrongMoment: the change is closed, or cannot be applied right now and stays pending.
    """
    change = _approve(change, comment, by)
    if change.state == ConfigChangeState.OUTDATED:
        raise ConfigChangeOutdated(
            f"Cannot apply {change}. {change.comment} Propose it again if it is still needed."
        )
    return change


@transaction.atomic(durable=True)
def _approve(change: ConfigChange, comment: str, by: User) -> ConfigChange:
    change = lock_row(change)
    if denial := get_approval_denial(change, by):
        raise NotPermitted(denial)
    _validate(change, comment)
    try:
        replay_action(change)
    except NotPermitted:
        reason = "The proposer no longer has permission to make this change."
    except (ConfigChangeOutdated, Conflict, InvalidInput, NotFound):
        reason = "The configuration has changed since this change was proposed."
    else:
        return _close(change, ConfigChangeState.APPLIED, comment, by)
    return _close(change, ConfigChangeState.OUTDATED, reason, get_system_user())


@transaction.atomic(durable=True)
def reject_config_change(change: ConfigChange, *, comment: str = "", by: User) -> ConfigChange:
    """Close the change without applying it.

    Raises:
        NotPermitted: ``by`` is neither the proposer nor qualified to review it.
        WrongMoment: the change is closed.
    """
    change = lock_row(change)
    if not can_reject(change, by):
        raise NotPermitted(f"Only the proposer or a reviewer can reject {change}.")
    _validate(change, comment)
    return _close(change, ConfigChangeState.REJECTED, comment, by)


def _validate(change: ConfigChange, comment: str) -> None:
    check_text("comment", comment, max_length=MAX_COMMENT_LENGTH)
    if change.state != ConfigChangeState.PENDING:
        raise InvalidState(f"Cannot decide on {change} because it is already {change.state}.")


def _close(change: ConfigChange, state: ConfigChangeState, comment: str, by: User) -> ConfigChange:
    change.state, change.comment = state, comment.strip()
    change.decided_by, change.decided_at = by, timezone.now()
    change.arguments = []
    change.save()
    record(
        _EVENTS[state],
        subject=change,
        by=by,
        private={"comment": change.comment} if change.comment else None,
        summary=change.summary,
        proposed_by=change.proposed_by.pseudonym,
    )
    return change
