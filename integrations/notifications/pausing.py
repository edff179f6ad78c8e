"""Pauses a subscription when the user who chose its destination loses access to the project."""

from collections.abc import Collection
from typing import Any, Final

from django.db import transaction
from django.db.models import Exists, OuterRef, Q
from django.db.models.functions import Coalesce
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import InvalidState
from catalog.models import ProjectUserObjectPermission, User, UserKind, get_system_user
from catalog.permissions import Permission
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.lifecycle import describe_destination
from integrations.notifications.models import (
    PERSONAL_EMAIL_FILTER,
    Subscription,
    SubscriptionQuerySet,
)

PAUSED_MESSAGE: Final = (
    "The user who added this destination no longer has access. Nothing is sent until a project "
    "admin resumes the subscription."
)


def pause_after_access_removed(project_ids: Collection[int]) -> None:
    """Pause the subscriptions orphaned by a change to memberships, teams or accounts."""
    # Administrators need no membership, so their deactivation names no project.
    affected = Q(project__in=project_ids) | ~Exists(_author_subquery().filter(is_active=True))
    _pause(_get_orphaned_subscriptions().filter(affected))


def check_destination(subscription: Subscription) -> bool:
    """Return whether messages may be sent, and pause the subscription if not.

    This catches access that ends without a change of grants, such as an expired membership that was
    not cleaned up yet or a demoted administrator.
    """
    if subscription.paused_at:
        return False
    orphaned = _get_orphaned_subscriptions().filter(pk=subscription.pk)
    if subscription.is_own_mail or not orphaned.exists():
        return True
    with transaction.atomic():
        _pause(orphaned)
    return False


def require_not_paused(subscription: Subscription) -> None:
    """Raise ``InvalidState`` if the subscription is paused."""
    if subscription.paused_at:
        raise InvalidState(PAUSED_MESSAGE)


def _author_subquery() -> Any:
    return User.objects.filter(pk=OuterRef("author_id"))


def _get_orphaned_subscriptions() -> SubscriptionQuerySet:
    """Return the active subscriptions whose destination was chosen by a user without access."""
    is_admin = _author_subquery().filter(
        Q(is_superuser=True) | Q(kind=UserKind.SYSTEM), is_active=True
    )
    is_member = ProjectUserObjectPermission.objects.with_permission(
        Permission.VIEW_PROJECT.codename
    ).filter(user=OuterRef("author_id"), content_object=OuterRef("project"))
    running = Subscription.objects.active().filter(paused_at=None).exclude(PERSONAL_EMAIL_FILTER)
    return running.annotate(author_id=Coalesce("destination_set_by", "owner")).filter(
        ~Exists(is_admin), ~Exists(is_member)
    )


def _pause(subscriptions: SubscriptionQuerySet) -> None:
    locked = subscriptions.select_for_update(of=("self",), no_key=True)
    for subscription in locked.select_related("owner", "project"):
        subscription.paused_at = timezone.now()
        subscription.save(update_fields=["paused_at"])
        record(
            NotificationEvent.PAUSED,
            subject=subscription,
            by=get_system_user(),
            private={"place": describe_destination(subscription)},
        )
