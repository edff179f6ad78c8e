"""Render human-readable event descriptions."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Any

from audit.models import Event
from audit.parts import get_facts_section
from audit.privacy.disclosures import get_disclosed_values
from audit.recording.event_types import EventName
from common.plugins import load_app_modules

ERASED_PLACEHOLDER = "(erased)"


class _TemplateValues(dict[str, Any]):
    def __missing__(self, key: str) -> str:
        return ERASED_PLACEHOLDER


@cache
def get_event_enums() -> Sequence[type[EventName]]:
    """Return the event type enumerations from every app's ``audit_events`` module."""
    modules = load_app_modules("audit_events")
    members = [member for module in modules for member in vars(module).values()]
    return [
        member
        for member in members
        if isinstance(member, type) and issubclass(member, EventName) and list(member)
    ]


@cache
def get_description_templates() -> Mapping[str, str]:
    """Return the description template of each event type."""
    return {str(event): event.sentence for events in get_event_enums() for event in events}


@cache
def get_event_styles() -> Mapping[str, str]:
    """Return the timeline style of each event type."""
    return {str(event): event.look for events in get_event_enums() for event in events}


def describe_event(event: Event, values: Mapping[str, str]) -> str:
    """Describe an event, using the private values that have not been erased."""
    return describe_entry_body(event.facts, event.stream, values)


def describe_entry_body(body: Mapping[str, Any], stream: str, values: Mapping[str, str]) -> str:
    """Describe an entry's body, using the given private values."""
    event_type = str(body.get("type", ""))
    template = get_description_templates().get(event_type)
    if template is None:
        return f"{event_type} ({stream})".strip()
    facts = _TemplateValues(get_facts_section(body, "data"))
    facts.update({"object": get_facts_section(body, "object").get("label", stream)})
    facts.update({"project": body.get("project") or ""})
    facts.update(values)
    return template.format_map(facts).strip()


def attach_descriptions(events: Iterable[Event]) -> list[Event]:
    """Return the events with ``sentence``, ``actor_name`` and ``disclosed`` set, in one query."""
    event_list = list(events)
    values_by_event = get_disclosed_values([event.pk for event in event_list])
    for event in event_list:
        values = values_by_event.get(event.pk, {})
        event.disclosed = values  # type: ignore[attr-defined]  # not a model field
        event.actor_name = values.get("actor", ERASED_PLACEHOLDER)  # type: ignore[attr-defined]  # not a model field
        event.sentence = describe_event(event, values)  # type: ignore[attr-defined]  # not a model field
    return event_list
