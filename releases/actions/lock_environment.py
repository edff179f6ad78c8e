"""Lock an environment so that no other user's deployment starts there."""

from datetime import datetime

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_reason
from catalog.errors import InvalidInput
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.errors import AlreadyLocked
from releases.models import Lock


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def lock_environment(
    environment: Environment, *, reason: str, until: datetime | None = None, by: User
) -> Lock:
    """Lock the environment until ``until`` or until it is unlocked. A deployment in progress finishes.

    Raises:
        NotPermitted: without ``handle_incidents``.
        InvalidInput: the reason is missing, or the end is in the past.
        AlreadyLocked: the environment is already locked.
    """
    environment = lock_row(
        environment
    )  # starting a deployment locks this row too, so the two are serialized
    require_permission(Permission.HANDLE_INCIDENTS, by, environment)
    clean_reason = check_reason(
        reason,
        required_message="Enter a reason. It is shown to everyone who tries to deploy to this environment.",
    )
    now = timezone.now()
    if until is not None and until <= now:
        raise InvalidInput.for_field("until", "The end time must be in the future.")
    _close_expired_lock(environment, now)
    lock = Lock.objects.create(
        environment=environment, reason=clean_reason, until=until, locked_by=by, locked_at=now
    )
    record(
        ReleaseEvent.LOCKED,
        subject=environment,
        by=by,
        private={"reason": clean_reason},
        until=f" until {until:%Y-%m-%d %H:%M} UTC" if until else "",
        lock=lock.pk,
    )
    mark_for_evaluation(Q(environment=environment))
    return lock


def _close_expired_lock(environment: Environment, now: datetime) -> None:
    """Close an expired lock; raise if a lock is still active."""
    existing = Lock.objects.filter(environment=environment, unlocked_at=None).first()
    if existing is None:
        return
    if existing.until is None or existing.until > now:
        raise AlreadyLocked(f"{environment} is already locked: {existing.reason}")
    existing.unlocked_at = existing.until
    existing.save(update_fields=["unlocked_at"])
