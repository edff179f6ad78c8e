"""Pin an environment after a rollback. The caller must have locked the environment."""

from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Pin


def pin_environment(rollback: ChangeRequest, *, by: User) -> Pin:
    """Pin the environment to the rollback's release, replacing any earlier pin."""
    environment = rollback.environment
    Pin.objects.active().filter(environment=environment).update(ended_at=timezone.now())
    pinned = Pin.objects.create(environment=environment, change_request=rollback)
    record(
        ReleaseEvent.PINNED,
        subject=environment,
        by=by,
        release=rollback.release.version,
        request=rollback.label,
    )
    return pinned
