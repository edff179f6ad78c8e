"""Find changes that are in the audit log but missing from a restored database."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from django.db.models import Q, QuerySet

from audit.integrity.restores import get_recovered_events
from audit.models import Event, EventQuerySet
from audit.parts import get_facts_section
from models_registry.audit_events import ModelEvent
from models_registry.models import AliasOrder
from models_registry.models.alias import UNFINISHED_STATES
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.states import OPEN_STATES


@dataclass(frozen=True)
class LostDeployment:
    """A deployment that is recorded only in the audit log.

    Attributes:
        place: the project slug and environment name.
        label: the label of its change request.
        release: the deployed release version.
        at: the time of the deployment.
    """

    place: tuple[str, str]
    label: str
    release: str
    at: datetime


@dataclass(frozen=True)
class RestoreImpact:
    """The effects of confirming the live state after a restore.

    Attributes:
        lost: deployments since the backup, newest first. None if the audit log was not recovered.
        overtaken: requests that were open in the backup but have since progressed or been
            superseded. Deploying them now would undo newer changes.
        aliases: pending model alias updates that were, or may have been, superseded.
    """

    lost: Sequence[LostDeployment] | None
    overtaken: QuerySet[ChangeRequest]
    aliases: QuerySet[AliasOrder]


def get_restore_impact() -> RestoreImpact:
    """Return the impact of the restore, in a constant number of queries."""
    open_requests = ChangeRequest.objects.filter(state__in=OPEN_STATES).order_by("number")
    aliases = AliasOrder.objects.filter(state__in=UNFINISHED_STATES)
    events = get_recovered_events()
    if events is None:
        return RestoreImpact(None, open_requests, aliases)
    lost = [
        _parse_lost_deployment(event)
        for event in events.filter(type=ReleaseEvent.DEPLOYED).order_by("-pk")
    ]
    superseded = Q(pk__in=_get_stream_ids(events.filter(stream__startswith="change-request/")))
    for project, environment in {deployment.place for deployment in lost}:
        superseded |= Q(environment__name__now_or_formerly=environment, project__slug=project)
    models = _get_stream_ids(events.filter(type=ModelEvent.ALIAS_ORDERED))
    return RestoreImpact(lost, open_requests.filter(superseded), aliases.filter(model__in=models))


def _parse_lost_deployment(event: Event) -> LostDeployment:
    facts = get_facts_section(event.facts, "data")
    return LostDeployment(
        (str(event.project), str(facts.get("environment", ""))),
        str(get_facts_section(event.facts, "object").get("label", event.stream)),
        str(facts.get("release", "")),
        event.recorded_at,
    )


def _get_stream_ids(events: EventQuerySet) -> list[int]:
    streams = events.order_by().values_list("stream", flat=True).distinct()
    return [int(stream.partition("/")[2]) for stream in streams]
