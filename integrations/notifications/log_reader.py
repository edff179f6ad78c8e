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
from audit.parts import part_of
from catalog.models import User, UserKind
from integrations.notifications.audience import Audience
from integrations.notifications.kind import Kind
from integrations.notifications.message import Occasion
from integrations.notifications.models import Delivery, LogCursor, Pace, Subscription
from integrations.notifications.occasions import occasions_of
from integrations.notifications.registry import kinds_of_events, usual_kinds

BATCH: Final = 500
"""Audit events per transaction."""
MORNING: Final = 8
"""The hour at which daily digests are sent, in the recipient's time zone."""


def read_more() -> int:
    """Process up to ``BATCH_SIZE`` sealed events and return how many were read.

    Returns 0 if another process holds the cursor.
    """
    with transaction.atomic():
        cursor = LogCursor.objects.select_for_update(skip_locked=True).first()
        if cursor is None:
            return 0
        tree = Tree.objects.only("origin", "size").get()
        start = cursor.size if cursor.origin in {"", tree.origin} else _after_a_restore(cursor)
        end = min(start + BATCH, tree.size)
        if end <= start:
            return 0
        batch = Event.objects.filter(leaf__idx__gte=start, leaf__idx__lt=end)
        events = batch.filter(type__in=list(kinds_of_events())).order_by("leaf__idx")
        tell(occasions_of(events))
        cursor.origin, cursor.size = tree.origin, end
        last = batch.order_by("-leaf__idx").values_list("recorded_at", flat=True).first()
        cursor.told_until = last or cursor.told_until
        cursor.save()
    return end - start


def _after_a_restore(cursor: LogCursor) -> int:
    """Return the position to resume from in a restored log, skipping processed events."""
    later = Leaf.objects.filter(event__recorded_at__gt=cursor.told_until).order_by("idx")
    first = later.values_list("idx", flat=True).first()
    return Tree.objects.values_list("size", flat=True).get() if first is None else first


def tell(contexts: Collection[Occasion]) -> None:
    """Queue all deliveries that these events trigger."""
    notifications = [
        (context, kind, set(kind.concerns(context)))
        for context in contexts
        for kind in kinds_of_events()[context.event.type]
        if kind.tells_of(context)
    ]
    if not notifications:
        return
    personal = _personal({user_id for *_, user_ids in notifications for user_id in user_ids})
    project_subscriptions = _others({context.event.project for context, *_ in notifications})
    audience = Audience([*personal.values(), *project_subscriptions], contexts)
    deliveries: list[Delivery] = []
    for context, kind, user_ids in notifications:
        personal_targets = [
            personal[user_id]
            for user_id in sorted(user_ids & personal.keys())
            if _wants(personal[user_id], kind)
            and not (kind.tells_of_an_act and _did_it(personal[user_id].owner, context))
        ]
        emailed_user_ids = {subscription.owner_id for subscription in personal_targets}
        project_targets = [
            subscription
            for subscription in project_subscriptions
            if kind.name in subscription.events
            and _is_within(subscription, context)
            and not (subscription.is_own_mail and subscription.owner_id in emailed_user_ids)
        ]
        for subscription in (*personal_targets, *project_targets):
            if audience.may_receive(subscription, context):
                deliveries += _due(subscription, kind, context)
    Delivery.objects.bulk_create(deliveries, ignore_conflicts=True)


def _personal(user_ids: set[int]) -> dict[int, Subscription]:
    """Return each user's personal subscription by user ID, creating missing ones."""
    existing = Subscription.objects.standing().filter(
        only_mine=True, channel="email", owner__in=user_ids
    )
    by_owner = {
        subscription.owner_id: subscription for subscription in existing.select_related("owner")
    }
    missing = User.objects.filter(
        pk__in=user_ids - by_owner.keys(), kind=UserKind.PERSON, is_active=True
    )
    created = [personal_subscription(user) for user in missing]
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


def personal_subscription(user: User) -> Subscription:
    """Return an unsaved personal email subscription with the default events."""
    return Subscription(owner=user, only_mine=True, channel="email", events=usual_kinds())


def _others(projects: Collection[str | None]) -> list[Subscription]:
    return list(
        Subscription.objects.standing()
        .filter(Q(project=None) | Q(project__slug__in=[project for project in projects if project]))
        .filter(only_mine=False)
        .select_related("owner", "project")
    )


def _wants(subscription: Subscription, kind: Kind) -> bool:
    return kind.is_mandatory or kind.name in subscription.events


def _did_it(user: User, context: Occasion) -> bool:
    return part_of(context.event.facts, "actor").get("id") == user.pseudonym


def _is_within(subscription: Subscription, context: Occasion) -> bool:
    if subscription.project and subscription.project.slug != context.event.project:
        return False
    return (
        subscription.environment_id is None or context.environment_id == subscription.environment_id
    )


def _due(subscription: Subscription, kind: Kind, context: Occasion) -> Iterator[Delivery]:
    now = timezone.now()
    message_id, dedup_key = f"{context.event.uid}.{kind.name}", kind.once(context)
    due_at = kind.due_at(context) or now
    if not kind.is_urgent:
        due_at = max(due_at, next_list(subscription, now))
    first = Delivery(
        subscription=subscription,
        message_id=message_id,
        kind=kind.name,
        event_id=context.event.pk,
        once=dedup_key,
        subject=context.subject[:100],
        due_at=due_at,
    )
    yield first
    reminder_delay = kind.reminds_after()
    if reminder_delay and subscription.only_mine:
        yield Delivery(
            subscription=subscription,
            message_id=f"{message_id}.2",
            kind=kind.name,
            event_id=context.event.pk,
            once=f"{dedup_key} again" if dedup_key else "",
            subject=first.subject,
            due_at=due_at + reminder_delay,
        )


def next_list(subscription: Subscription, now: datetime) -> datetime:
    """Return when the subscription's next non-urgent messages are sent."""
    if subscription.pace == Pace.HOURLY:
        return now.replace(minute=0, second=0, microsecond=0) + timedelta(hours=1)
    if subscription.pace == Pace.DAILY:
        local_now = now.astimezone(ZoneInfo(subscription.owner.time_zone or "UTC"))
        morning = local_now.replace(hour=MORNING, minute=0, second=0, microsecond=0)
        return morning if morning > local_now else morning + timedelta(days=1)
    return now
