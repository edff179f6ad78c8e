"""The baseline policies that applied to an environment at a point in time, read from the audit log."""

from assurance.point_in_time.approvals import PolicyReference
from assurance.point_in_time.history import EventHistory, get_event_data
from audit.models import Event
from catalog.audit_events import CatalogEvent
from catalog.models import Environment
from releases.audit_events import ReleaseEvent
from releases.models.baseline_selector import EnvironmentSelector


def get_baselines_at(environment: Environment, history: EventHistory) -> list[PolicyReference]:
    """Return the baselines that applied, each with its activation event."""
    events = history.events(ReleaseEvent.BASELINE_ACTIVATED, ReleaseEvent.BASELINE_REMOVED)
    latest = {event.stream: event for event in history.iter_valid(events.order_by("pk"))}
    active = [event for event in latest.values() if event.type == ReleaseEvent.BASELINE_ACTIVATED]
    if not active:
        return []
    project = environment.project
    edits = history.later(CatalogEvent.ENVIRONMENT_CHANGED, CatalogEvent.PROJECT_CHANGED).filter(
        stream__in=[environment.audit_stream, project.audit_stream]
    )
    # Start from today's values and undo the later edits, newest first.
    values = {"tier": environment.tier, "risk_tier": project.risk_tier}
    for event in edits.order_by("-pk"):
        for name in values:
            match get_event_data(event).get("changed"):
                case dict(changed) if isinstance(change := changed.get(name), list) and change:
                    values[name] = str(change[0])
    return [
        PolicyReference(
            get_event_data(event)["policy"], get_event_data(event)["digest"], history.cite(event)
        )
        for event in active
        if _build_selector(event).matches(values["tier"], values["risk_tier"], project.pk)
    ]


def _build_selector(event: Event) -> EnvironmentSelector:
    data = get_event_data(event)
    return EnvironmentSelector.of(data["tiers"], data["risk_tiers"], data["project_ids"])
