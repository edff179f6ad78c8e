"""Reconstruct an environment's observed state at a point in time."""

from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from django.db.models import Exists, OuterRef

from assurance.point_in_time.event_schemas import is_well_formed
from assurance.point_in_time.history import EventHistory, get_event_data
from assurance.point_in_time.past_deployments import PastDeployment
from audit.models import Event, EventQuerySet
from catalog.models import Environment
from deployments.audit_events import DeploymentEvent
from deployments.findings.kinds.manual_fix import KIND as MANUAL_FIX
from deployments.findings.registry import get_finding_kinds

MAX_UNREGISTERED: Final = 20

_SOURCE_SETTINGS: Final = (DeploymentEvent.SOURCE_ADDED, DeploymentEvent.SOURCE_CHANGED)
_OBSERVATIONS: Final = (DeploymentEvent.LIVE_STATE_CHANGED, DeploymentEvent.LIVE_STATE_UNKNOWN)


@dataclass
class PastLiveState:
    """The events that describe the live state.

    Attributes:
        observation: The last change of the live state, or why it was unknown.
        sources: The event that added or last changed each active snapshot source, by name.
        drift: The events that opened the unresolved drift findings, including accepted ones.
        unregistered: The deployments without a release that may have replaced a deployed artifact.
    """

    observation: Event | None = None
    sources: dict[str, Event] = field(default_factory=dict)
    drift: list[Event] = field(default_factory=list)
    unregistered: list[Event] = field(default_factory=list)

    @property
    def is_known(self) -> bool:
        return bool(
            self.observation and self.observation.type == DeploymentEvent.LIVE_STATE_CHANGED
        )

    @property
    def rows(self) -> list[tuple[str, Event]]:
        """Each event with its heading, the most important first."""
        observed = "Last observed change" if self.is_known else "Live state unknown"
        return [
            *(("Drift", event) for event in self.drift),
            *(("Deployment without a release", event) for event in self.unregistered),
            *([(observed, self.observation)] if self.observation else []),
            *(("Snapshot source", event) for event in self.sources.values()),
        ]


def get_past_live_state(
    environment: Environment, running: PastDeployment, history: EventHistory
) -> PastLiveState:
    """Replay the environment's events. Runs one query."""
    state = PastLiveState()
    events = _select_events(environment.audit_stream, running, history)
    # A malformed event is a problem only from the time at which it was written.
    relevant = (row for row in events if row.recorded_at <= history.at or is_well_formed(row))
    for event in history.iter_valid(relevant):
        _apply_event(state, event, history.at)
    state.drift = [event for event in state.drift if _was_in_effect(event, history.at)]
    for _, event in state.rows:
        history.cite(event)
    return state


def _select_events(stream: str, running: PastDeployment, history: EventHistory) -> EventQuerySet:
    def select(*types: DeploymentEvent) -> EventQuerySet:
        return history.events(*types).filter(stream=stream).order_by("-stream_seq")

    kinds = [
        kind.name
        for kind in get_finding_kinds().values()
        if kind.is_outside_change or kind.can_restore
    ]
    closed = select(DeploymentEvent.FINDING_CLOSED).filter(
        facts__data__finding=OuterRef("facts__data__finding")
    )
    oldest = min((run.put_there.pk for run in running.runs), default=0)
    # A missed report is recorded after it was due, and much later if no worker was running.
    missed = history.later(DeploymentEvent.SOURCE_OVERDUE).filter(stream=stream)
    reported_later = history.later(DeploymentEvent.FINDING_OPENED).filter(
        stream=stream, facts__data__kind=MANUAL_FIX.name
    )
    events = select(*_SOURCE_SETTINGS, DeploymentEvent.SOURCE_RETIRED).union(
        select(*_OBSERVATIONS)[:1],
        select(DeploymentEvent.LIVE_STATE_UNKNOWN).filter(facts__outcome="success")[:1],
        select(DeploymentEvent.FINDING_OPENED).filter(~Exists(closed), facts__data__kind__in=kinds),
        select(DeploymentEvent.REPORT_ONLY_UNREGISTERED).filter(pk__gt=oldest)[:MAX_UNREGISTERED],
        reported_later,
        missed.order_by("stream_seq")[:1],
    )
    return events.order_by("stream_seq")


def _apply_event(state: PastLiveState, event: Event, at: datetime) -> None:
    data = get_event_data(event)
    if event.type in _SOURCE_SETTINGS:
        state.sources[data["source"]] = event
    elif event.type == DeploymentEvent.SOURCE_RETIRED:
        state.sources.pop(data["source"], None)
    elif event.type == DeploymentEvent.FINDING_OPENED:
        state.drift.append(event)
    elif event.type == DeploymentEvent.REPORT_ONLY_UNREGISTERED:
        state.unregistered.append(event)
    elif event.type == DeploymentEvent.SOURCE_OVERDUE:
        if state.is_known and datetime.fromisoformat(data["due_at"]) <= at:
            state.observation = event
    else:
        state.observation = event
        if not state.is_known and event.facts.get("outcome") == "success":
            state.sources.clear()  # ``end_observation`` retires them without separate events


def _was_in_effect(event: Event, at: datetime) -> bool:
    """A manual fix counts from the time that it was made, although it was recorded later."""
    if event.recorded_at <= at:
        return True
    start, end = map(get_event_data(event).get, ("fixed_at", "ended_at"))
    if not start or at < datetime.fromisoformat(start):
        return False
    return not end or at < datetime.fromisoformat(end)
