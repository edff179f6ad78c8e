"""Pin an environment after a rollback. The caller must have locked the environment."""

from django.utils import timezone
from django.utils.text import get_text_list

from audit.recording.record import record
from catalog.models import Environment, EnvironmentUserObjectPermission, User, UserKind
from catalog.permissions import Permission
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


def describe_who_can_unpin(environment: Environment) -> str:
    """Name the first five users who can unpin it; one query."""
    grants = EnvironmentUserObjectPermission.objects.with_permission(
        Permission.HANDLE_INCIDENTS.codename
    )
    ids = grants.filter(content_object=environment).values("user")
    users = User.objects.filter(pk__in=ids, is_active=True, kind=UserKind.PERSON)
    names = [user.display_name for user in users.order_by("username")[:5]]
    return f"Ask {get_text_list([*names]) or 'an administrator'} to unpin it."
