"""Read the log and write down which messages are due to whom, in one transaction with the cursor.

Whoever dies in between leaves both as they were. The sequencer's order has no gaps, so nothing is passed
over, and an entry that is read twice is told once: each message's id follows from its entry.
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
"""Entries of one transaction."""
MORNING: Final = 8
"""The hour at which daily lists leave, where their reader is."""


def read_more() -> int:
    """Read the next sealed entries, at most ``BATCH``; return how many that were.

    Whoever reads already keeps others away; they return 0.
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
        range_ = Event.objects.filter(leaf__idx__gte=start, leaf__idx__lt=end)
        events = range_.filter(type__in=list(kinds_of_events())).order_by("leaf__idx")
        tell(occasions_of(events))
        cursor.origin, cursor.size = tree.origin, end
        last = range_.order_by("-leaf__idx").values_list("recorded_at", flat=True).first()
        cursor.told_until = last or cursor.told_until
        cursor.save()
    return end - start


def _after_a_restore(cursor: LogCursor) -> int:
    """Return where to go on in a log that was opened anew: it begins with all that was told before."""
    later = Leaf.objects.filter(event__recorded_at__gt=cursor.told_until).order_by("idx")
    first = later.values_list("idx", flat=True).first()
    return Tree.objects.values_list("size", flat=True).get() if first is None else first


def tell(occasions: Collection[Occasion]) -> None:
    """Write down every message that follows from these entries."""
    receivers = [
        (occasion, kind, set(kind.concerns(occasion)))
        for occasion in occasions
        for kind in kinds_of_events()[occasion.event.type]
        if kind.tells_of(occasion)
    ]
    if not receivers:
        return
    personal = _personal({person for *_, people in receivers for person in people})
    others = _others({occasion.event.project for occasion, *_ in receivers})
    audience = Audience([*personal.values(), *others], occasions)
    deliveries: list[Delivery] = []
    for occasion, kind, people in receivers:
        mine = [
            personal[person]
            for person in sorted(people & personal.keys())
            if _wants(personal[person], kind)
            and not (kind.tells_of_an_act and _did_it(personal[person].owner, occasion))
        ]
        by_mail = {each.owner_id for each in mine}
        more = [
            each
            for each in others
            if kind.name in each.events
            and _is_within(each, occasion)
            and not (each.is_own_mail and each.owner_id in by_mail)
        ]
        for to in (*mine, *more):
            if audience.may_receive(to, occasion):
                deliveries += _due(to, kind, occasion)
    Delivery.objects.bulk_create(deliveries, ignore_conflicts=True)


def _personal(people: set[int]) -> dict[int, Subscription]:
    """Return each person's own subscription, by account; make those that nobody has chosen anything in."""
    own = Subscription.objects.standing().filter(only_mine=True, channel="email", owner__in=people)
    found = {each.owner_id: each for each in own.select_related("owner")}
    missing = User.objects.filter(
        pk__in=people - found.keys(), kind=UserKind.PERSON, is_active=True
    )
    made = [personal_subscription(person) for person in missing]
    if made:
        Subscription.objects.bulk_create(made, ignore_conflicts=True)
        found = {each.owner_id: each for each in own.select_related("owner")}
    return {person: each for person, each in found.items() if each.owner.is_active}


def personal_subscription(person: User) -> Subscription:
    """Return what everybody has who chose nothing: mail about what concerns them."""
    return Subscription(owner=person, only_mine=True, channel="email", events=usual_kinds())


def _others(projects: Collection[str | None]) -> list[Subscription]:
    return list(
        Subscription.objects.standing()
        .filter(Q(project=None) | Q(project__slug__in=[each for each in projects if each]))
        .filter(only_mine=False)
        .select_related("owner", "project")
    )


def _wants(to: Subscription, kind: Kind) -> bool:
    return kind.is_mandatory or kind.name in to.events


def _did_it(person: User, occasion: Occasion) -> bool:
    return part_of(occasion.event.facts, "actor").get("id") == person.pseudonym


def _is_within(to: Subscription, occasion: Occasion) -> bool:
    if to.project and to.project.slug != occasion.event.project:
        return False
    return to.environment_id is None or occasion.environment_id == to.environment_id


def _due(to: Subscription, kind: Kind, occasion: Occasion) -> Iterator[Delivery]:
    now = timezone.now()
    message_id, once = f"{occasion.event.uid}.{kind.name}", kind.once(occasion)
    due_at = kind.due_at(occasion) or now
    if not kind.is_urgent:
        due_at = max(due_at, next_list(to, now))
    first = Delivery(
        subscription=to,
        message_id=message_id,
        kind=kind.name,
        event_id=occasion.event.pk,
        once=once,
        subject=occasion.subject[:100],
        due_at=due_at,
    )
    yield first
    again = kind.reminds_after()
    if again and to.only_mine:
        yield Delivery(
            subscription=to,
            message_id=f"{message_id}.2",
            kind=kind.name,
            event_id=occasion.event.pk,
            once=f"{once} again" if once else "",
            subject=first.subject,
            due_at=due_at + again,
        )


def next_list(to: Subscription, now: datetime) -> datetime:
    """Return when what can wait leaves for this receiver."""
    if to.pace == Pace.HOURLY:
        return now.replace(minute=0, second=0, microsecond=0) + timedelta(hours=1)
    if to.pace == Pace.DAILY:
        here = now.astimezone(ZoneInfo(to.owner.time_zone or "UTC"))
        morning = here.replace(hour=MORNING, minute=0, second=0, microsecond=0)
        return morning if morning > here else morning + timedelta(days=1)
    return now
