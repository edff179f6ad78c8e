"""Unlock an environment. Change requests waiting for it continue."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import NotPermitted
from catalog.models import Environment, User
from catalog.permissions import Permission, has_permission, require_permission
from common.governance import Exemption, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.changes.responders import describe_who_can_unlock
from releases.errors import NotLocked
from releases.models import Lock
from releases.protection.lifted_blocks import record_lifted_restriction


@governed(Exemption.CALENDAR)
@transaction.atomic(durable=True)
def unlock_environment(environment: Environment, *, reason: str = "", by: User) -> Lock:
    """Remove the lock.

    Raises:
        NotPermitted: without ``handle_incidents`` or, for another user's lock, ``deploy_to_environment``.
        NotLocked: the environment is not locked.
    """
    environment = lock_row(environment)
    require_permission(Permission.HANDLE_INCIDENTS, by, environment)
    clean_reason = check_text("reason", reason, max_length=2000).strip()
    now = timezone.now()
    lock = Lock.objects.active(now).filter(environment=environment).first()
    if lock is None:
        raise NotLocked(f"{environment} is not locked.")
    if lock.locked_by_id != by.pk and not has_permission(by, Permission.DEPLOY, environment):
        raise NotPermitted(
            f"You can remove only your own lock. {describe_who_can_unlock(environment)}",
            extra={"permission": Permission.DEPLOY.codename},
        )
    lock.unlocked_at, lock.unlocked_by = now, by
    lock.save(update_fields=["unlocked_at", "unlocked_by"])
    record(
        ReleaseEvent.UNLOCKED,
        subject=environment,
        by=by,
        private={"reason": clean_reason},
        lock=lock.pk,
    )
    if lock.locked_by_id != by.pk:
        record_lifted_restriction(environment, f"unlocked {environment.name}", by=by)
    mark_for_evaluation(Q(environment=environment))
    return lock
