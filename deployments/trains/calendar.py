"""Show trains on the calendar, from their start until they finish."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Final

from django.db.models import Exists, OuterRef, Q
from django.db.models.functions import Coalesce
from django.utils import timezone

from deployments.trains.models import ReleaseTrain, TrainMember
from deployments.trains.states import FINISHED_STATES
from deployments.trains.styles import get_train_style
from releases.calendar.events import CalendarEvent, EventQuery
from releases.recurrence.rules import TimeSpan

MAX_TRAINS: Final = 200


def find_train_events(query: EventQuery) -> Iterator[CalendarEvent]:
    """Yield the trains with a visible member that matches the filters."""
    members = TrainMember.objects.visible_to(query.user).filter(train=OuterRef("pk"))
    if query.projects is not None:
        members = members.filter(change_request__project__in=query.projects)
    if query.tier:
        members = members.filter(change_request__environment__tier=query.tier)
    trains = ReleaseTrain.objects.alias(start=Coalesce("starts_at", "created_at")).filter(
        Exists(members),
        ~Q(state__in=FINISHED_STATES) | Q(state_since__gte=query.since),
        start__lt=query.until,
    )
    for train in trains[:MAX_TRAINS]:
        start = train.starts_at or train.created_at
        end = train.state_since if train.is_finished else max(start, timezone.now())
        if start <= end:  # otherwise it was canceled before its scheduled start
            yield CalendarEvent(
                kind="Release train",
                title=train.name,
                url=train.get_absolute_url(),
                span=TimeSpan(start, end + timedelta(microseconds=1)),
                style=replace(get_train_style(train), icon="route"),
            )
