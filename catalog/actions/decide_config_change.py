"""Approve or reject a proposed configuration change."""

from django.db import transaction

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import Conflict, InvalidInput, InvalidState, NotFound, NotPermitted
from catalog.models import ConfigChange, ConfigChangeState, User, get_system_user
from catalog.protection.closing import close_config_change
from catalog.protection.confirmations import (
    CONFIRM_ACTIONS,
    apply_confirmation,
    lock_pending,
    reevaluate_affected_requests,
)
from catalog.protection.errors import ConfigChangeOutdated
from catalog.protection.review import replay_action
from catalog.protection.reviewers import (
    can_reject,
    describe_missing_reviewer,
    find_missing_groups,
    find_reviewers,
    get_approval_denial,
)
from common.governance import Safeguard, governed

MAX_COMMENT_LENGTH = 2000


@governed(Safeguard.SECOND_PERSON)
def approve_config_change(change: ConfigChange, *, comment: str = "", by: User) -> ConfigChange:
    """Apply the change on behalf of its proposer, or confirm the credential that it describes.

    A change that still needs the reviewer of another project stays pending.

    Raises:
        NotPermitted: ``by`` is not a qualified second person.
        ConfigChangeOutdated: the starting state changed, or the proposer lost the permission. The change
            is closed and must be proposed again.
        InvalidState: the change is closed, or cannot be applied right now and stays pending.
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
        raise NotPermitted(f"{denial} {describe_missing_reviewer(change, by)}".strip())
    _validate(change, comment)
    if change.action in CONFIRM_ACTIONS:
        return _confirm(change, comment, by)
    if any(not group.contains(by) for group in find_missing_groups(change)):
        return _approve_partly(change, comment.strip(), by)
    try:
        change.result_id = replay_action(change)
    except NotPermitted:
        reason = "The proposer no longer has permission to make this change."
    except ConfigChangeOutdated, Conflict, InvalidInput, NotFound:
        reason = "The configuration has changed since this change was proposed."
    else:
        return close_config_change(change, ConfigChangeState.APPLIED, comment, by=by)
    return close_config_change(change, ConfigChangeState.OUTDATED, reason, by=get_system_user())


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def reject_config_change(change: ConfigChange, *, comment: str = "", by: User) -> ConfigChange:
    """Close the change without applying it.

    Raises:
        NotPermitted: ``by`` is neither the proposer nor qualified to review it.
        InvalidState: the change is closed.
    """
    change = lock_row(change)
    if not can_reject(change, by):
        raise NotPermitted(f"Only the proposer or a reviewer can reject {change}.")
    _validate(change, comment)
    if change.action in CONFIRM_ACTIONS:
        reevaluate_affected_requests(change)
    return close_config_change(change, ConfigChangeState.REJECTED, comment, by=by)


def _validate(change: ConfigChange, comment: str) -> None:
    check_text("comment", comment, max_length=MAX_COMMENT_LENGTH)
    if change.state != ConfigChangeState.PENDING:
        raise InvalidState(f"Cannot decide on {change} because it is already {change.state}.")


def _confirm(change: ConfigChange, comment: str, by: User) -> ConfigChange:
    included = [row for row in lock_pending(change.arguments) if not get_approval_denial(row, by)]
    for confirmation in (*included, change):
        apply_confirmation(confirmation)
        close_config_change(confirmation, ConfigChangeState.APPLIED, comment, by=by)
    return change


def _approve_partly(change: ConfigChange, comment: str, by: User) -> ConfigChange:
    change.approver_ids = [*change.approver_ids, by.pk]
    change.notified_ids = [user.pk for user in find_reviewers(change)]
    change.save(update_fields=["approver_ids", "notified_ids"])
    record(
        CatalogEvent.CONFIG_CHANGE_PARTLY_APPROVED,
        subject=change,
        by=by,
        private={"comment": comment} if comment else None,
        summary=change.summary,
    )
    return change
