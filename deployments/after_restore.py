"""What the log tells after a restore, and the tables do not know."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from django.db.models import Q, QuerySet

from audit.completeness.restores import what_came_back
from audit.models import Event, EventQuerySet
from audit.parts import part_of
from models_registry.audit_events import ModelEvent
from models_registry.models import AliasOrder
from models_registry.models.alias import UNSETTLED
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.states import OPEN


@dataclass(frozen=True)
class Lost:
    """A deployment of which only the log knows.

    Attributes:
        place: project and environment.
        label: the change request that carried it out.
        release: what runs there since.
        at: when it did.
    """

    place: tuple[str, str]
    label: str
    release: str
    at: datetime


@dataclass(frozen=True)
class Consequences:
    """What a confirmation comes to.

    Attributes:
        lost: deployments since the backup, newest first; None when the log cannot tell.
        overtaken: changes that had not begun when it was made. They went on since, or something newer went
            where they were to go: begun now, they would undo it.
        aliases: later ones were ordered since, or nobody can tell.
    """

    lost: Sequence[Lost] | None
    overtaken: QuerySet[ChangeRequest]
    aliases: QuerySet[AliasOrder]


def consequences() -> Consequences:
    """Return them; the same few queries however much was lost."""
    waiting = ChangeRequest.objects.filter(state__in=OPEN).order_by("number")
    aliases = AliasOrder.objects.filter(state__in=UNSETTLED)
    events = what_came_back()
    if events is None:
        return Consequences(None, waiting, aliases)
    lost = [_lost(each) for each in events.filter(type=ReleaseEvent.DEPLOYED).order_by("-pk")]
    overtaken = Q(pk__in=_numbers(events.filter(stream__startswith="change-request/")))
    for project, environment in {each.place for each in lost}:
        overtaken |= Q(environment__name__now_or_formerly=environment, project__slug=project)
    models = _numbers(events.filter(type=ModelEvent.ALIAS_ORDERED))
    return Consequences(lost, waiting.filter(overtaken), aliases.filter(model__in=models))


def _lost(event: Event) -> Lost:
    facts = part_of(event.facts, "data")
    return Lost(
        (str(event.project), str(facts.get("environment", ""))),
        str(part_of(event.facts, "object").get("label", event.stream)),
        str(facts.get("release", "")),
        event.recorded_at,
    )


def _numbers(events: EventQuerySet) -> list[int]:
    streams = events.order_by().values_list("stream", flat=True).distinct()
    return [int(stream.partition("/")[2]) for stream in streams]
