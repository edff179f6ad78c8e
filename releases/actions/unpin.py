"""Unpin an environment that was pinned by a rollback."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.record import record
from catalog.errors import InvalidInput, WrongMoment
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from catalog.validation import check_text
from releases.audit_events import ReleaseEvent
from releases.marking import mark_for_evaluation
from releases.models import Pin

LONGEST_REASON = 2000


@transaction.atomic(durable=True)
def unpin(environment: Environment, *, reason: str, by: User) -> Pin:
    """End the pin. Waiting change requests start once nothing else blocks them.

    Raises:
        NotPermitted: without ``deploy_to_environment``.
        WrongMoment: the environment is not pinned.
        InvalidInput: the reason is missing.
    """
    environment = locked(environment)
    require(Permission.DEPLOY, by, environment)
    pinned = Pin.objects.holding().filter(environment=environment).first()
    if pinned is None:
        raise WrongMoment(f"{environment} is not pinned.")
    reason = check_text("reason", reason, longest=LONGEST_REASON).strip()
    if not reason:
        raise InvalidInput.of("reason", "Enter a reason for unpinning the environment.")
    pinned.ended_at, pinned.ended_by = timezone.now(), by
    pinned.save(update_fields=["ended_at", "ended_by"])
    record(ReleaseEvent.UNPINNED, subject=environment, by=by, private={"reason": reason})
    mark_for_evaluation(Q(environment=environment.pk))
    return pinned
