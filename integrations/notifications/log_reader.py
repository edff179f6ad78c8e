"""Read the audit log and queue deliveries, advancing the cursor in the same transaction.

A crash leaves both unchanged. Sequenced events have no gaps, so none is skipped. Message IDs are
derived from events, so an event that is read twice is delivered once.
"""

from collections.abc import Collection, Iterator
from datetime import datetime, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.models import Event, Leaf, Tree
from audit.parts import get_facts_section
from catalog.models import User, UserKind
from integrations.notifications.audience import NotificationAudience
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.kind import NotificationType
from integrations.notifications.message import EventContext
from integrations.notifications.models import (
    Delivery,
    DeliveryState,
    Frequency,
    LogCursor,
    Subscription,
)
from integrations.notifications.registry import (
    get_channels,
    get_default_type_names,
    get_types_by_event,
)

BATCH_SIZE: Final = 500
"""Audit events per transaction."""
DAILY_DIGEST_HOUR: Final = 8
"""The hour at which daily digests are sent, in the recipient's time zone."""


def process_next_events() -> int:
    """Process up to ``BATCH_SIZE`` sealed events and return how many were read.

    Returns 0 if another process holds the cursor.
    """
    with transaction.atomic():
        cursor = LogCursor.objects.select_for_update(skip_locked=True).first()
        if cursor is None:
            return 0
        tree = Tree.objects.only("origin", "size").get()
        start = (
            cursor.size
            if cursor.origin in {"", tree.origin}
            else _find_position_after_restore(cursor)
        )
        end = min(start + BATCH_SIZE, tree.size)
        if end <= start:
            return 0
        batch = Event.objects.filter(leaf__idx__gte=start, leaf__idx__lt=end)
        events = batch.filter(type__in=list(get_types_by_event())).order_by("leaf__idx")
        queue_deliveries(load_event_contexts(events))
        cursor.origin, cursor.size = tree.origin, end
        last = batch.order_by("-leaf__idx").values_list("recorded_at", flat=True).first()
        cursor.told_until = last or cursor.told_until
        cursor.save()
    return end - start


def _find_position_after_restore(cursor: LogCursor) -> int:
    """Return the position to resume from in a restored log, skipping processed events."""
    later = Leaf.objects.filter(event__recorded_at__gt=cursor.told_until).order_by("idx")
    first = later.values_list("idx", flat=True).first()
    return Tree.objects.values_list("size", flat=True).get() if first is None else first


def queue_deliveries(contexts: Collection[EventContext]) -> None:
    """Queue all deliveries that these events trigger."""
    for context in contexts:
        _reschedule_deliveries(context)
    notifications = [
        (context, kind, set(kind.get_recipient_ids(context)))
        for context in contexts
        for kind in get_types_by_event()[context.event.type]
        if kind.applies_to(context)
    ]
    if not notifications:
        return
    personal = _get_personal_subscriptions(
        {user_id for *_, user_ids in notifications for user_id in user_ids}
    )
    project_subscriptions = _get_project_subscriptions(
        {context.event.project for context, *_ in notifications}
    )
    audience = NotificationAudience([*personal.values(), *project_subscriptions], contexts)
    deliveries: list[Delivery] = []
    for context, kind, user_ids in notifications:
        personal_targets = [
            personal[user_id]
            for user_id in sorted(user_ids & personal.keys())
            if _is_subscribed(personal[user_id], kind, context)
            and not (kind.skips_actor and _is_actor(personal[user_id].owner, context))
        ]
        emailed_user_ids = {subscription.owner_id for subscription in personal_targets}
        project_targets = [
            subscription
            for subscription in project_subscriptions
            if (kind.name in subscription.events or _is_closing_event(subscription, kind))
            and _is_in_scope(subscription, context)
            and not (subscription.is_own_mail and subscription.owner_id in emailed_user_ids)
        ]
        for subscription in (*personal_targets, *project_targets):
            if audience.may_receive(subscription, context):
                deliveries += _build_deliveries(subscription, kind, context)
    Delivery.objects.bulk_create(deliveries, ignore_conflicts=True)


def _reschedule_deliveries(context: EventContext) -> None:
    """Move waiting messages to their new time. Those sent for the old time can be queued again."""
    for kind in get_types_by_event()[context.event.type]:
        if context.event.type in kind.rescheduling_events and (due_at := kind.get_due_at(context)):
            deliveries = Delivery.objects.filter(kind=kind.name, once=kind.get_dedup_key(context))
            deliveries.filter(state=DeliveryState.WAITING).update(due_at=due_at)
            deliveries.filter(done_at__lt=context.event.recorded_at).update(once="")


def _get_personal_subscriptions(user_ids: set[int]) -> dict[int, Subscription]:
    """Return each user's personal subscription by user ID, creating missing ones."""
    existing = Subscription.objects.active().filter(
        only_mine=True, channel="email", owner__in=user_ids
    )
    by_owner = {
        subscription.owner_id: subscription for subscription in existing.select_related("owner")
    }
    missing = User.objects.filter(
        pk__in=user_ids - by_owner.keys(), kind=UserKind.PERSON, is_active=True
    )
    created = [build_personal_subscription(user) for user in missing]
    if created:
        Subscription.objects.bulk_create(created, ignore_conflicts=True)
        by_owner = {
            subscription.owner_id: subscription for subscription in existing.select_related("owner")
        }
    return {
        user_id: subscription
        for user_id, subscription in by_owner.items()
        if subscription.owner.is_active
    }


def build_personal_subscription(user: User) -> Subscription:
    """Return an unsaved personal email subscription with the default events."""
    return Subscription(
        owner=user, only_mine=True, channel="email", events=get_default_type_names()
    )


def _get_project_subscriptions(projects: Collection[str | None]) -> list[Subscription]:
    return list(
        Subscription.objects.active()
        .filter(Q(project=None) | Q(project__slug__in=[project for project in projects if project]))
        .filter(only_mine=False)
        .select_related("owner", "project")
    )


def _is_subscribed(
    subscription: Subscription, kind: NotificationType, context: EventContext
) -> bool:
    return kind.is_mandatory_for(context) or kind.name in subscription.events


def _is_closing_event(subscription: Subscription, kind: NotificationType) -> bool:
    channel = get_channels().get(subscription.channel)
    return channel is not None and kind.name in channel.closing_events


def _is_actor(user: User, context: EventContext) -> bool:
    return get_facts_section(context.event.facts, "actor").get("id") == user.pseudonym


def _is_in_scope(subscription: Subscription, context: EventContext) -> bool:
    if subscription.project and subscription.project.slug != context.event.project:
        return False
    return (
        subscription.environment_id is None or context.environment_id == subscription.environment_id
    )


def _build_deliveries(
    subscription: Subscription, kind: NotificationType, context: EventContext
) -> Iterator[Delivery]:
    now = timezone.now()
    message_id = kind.get_message_id(context)
    dedup_key = kind.get_dedup_key(context)
    if subscription.channel == "webhook" and not kind.deduplicates_webhooks:
        dedup_key = ""
    due_at = kind.get_due_at(context) or now
    is_urgent = kind.is_urgent_for(context)
    if not is_urgent:
        due_at = max(due_at, get_next_digest_time(subscription, now))
    first = Delivery(
        subscription=subscription,
        message_id=message_id,
        kind=kind.name,
        event_id=context.event.pk,
        once=dedup_key,
        subject=context.subject[:100],
        due_at=due_at,
        together=message_id if is_urgent else "",
    )
    yield first
    if not subscription.only_mine:
        return
    for number, remind_at in enumerate(kind.get_reminder_times(context, due_at), start=2):
        yield Delivery(
            subscription=subscription,
            message_id=f"{message_id}.{number}",
            kind=kind.name,
            event_id=context.event.pk,
            once=f"{dedup_key} again" if dedup_key else "",
            subject=first.subject,
            due_at=remind_at,
        )


def get_next_digest_time(subscription: Subscription, now: datetime) -> datetime:
    """Return when the subscription's next non-urgent messages are sent."""
    if subscription.pace == Frequency.HOURLY:
        return now.replace(minute=0, second=0, microsecond=0) + timedelta(hours=1)
    if subscription.pace == Frequency.DAILY:
        local_now = now.astimezone(ZoneInfo(subscription.owner.time_zone or "UTC"))
        morning = local_now.replace(hour=DAILY_DIGEST_HOUR, minute=0, second=0, microsecond=0)
        return morning if morning > local_now else morning + timedelta(days=1)
    return now
