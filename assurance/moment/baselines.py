"""The baseline policies that applied to an environment at a point in time, read from the audit log."""

from assurance.moment.decision import PolicyReference
from assurance.moment.history import History, data_of
from audit.models import Event
from catalog.audit_events import CatalogEvent
from catalog.models import Environment
from releases.audit_events import ReleaseEvent
from releases.baselines.selector import Selector


def baselines_at(environment: Environment, history: History) -> list[PolicyReference]:
    """Return the baselines that applied, each with its activation event."""
    events = history.events(ReleaseEvent.BASELINE_ACTIVATED, ReleaseEvent.BASELINE_REMOVED)
    latest = {event.stream: event for event in history.sound(events.order_by("pk"))}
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
            match data_of(event).get("changed"):
                case dict(changed) if isinstance(change := changed.get(name), list) and change:
                    values[name] = str(change[0])
    return [
        PolicyReference(data_of(event)["policy"], data_of(event)["digest"], history.kept(event))
        for event in active
        if _selector(event).matches(values["tier"], values["risk_tier"], project.pk)
    ]


def _selector(event: Event) -> Selector:
    data = data_of(event)
    return Selector.of(data["tiers"], data["risk_tiers"], data["project_ids"])
