"""Render human-readable event descriptions."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Any

from audit.models import Event
from audit.names import EventName
from audit.parts import part_of
from audit.privacy.disclosures import disclosed
from common.plugins import load_app_modules

ERASED = "(erased)"


class _Facts(dict[str, Any]):
    def __missing__(self, key: str) -> str:
        return ERASED


@cache
def lists_of_events() -> Sequence[type[EventName]]:
    """Return the event type enumerations from every app's ``audit_events`` module."""
    modules = load_app_modules("audit_events")
    members = [member for module in modules for member in vars(module).values()]
    return [
        member
        for member in members
        if isinstance(member, type) and issubclass(member, EventName) and list(member)
    ]


@cache
def sentence_templates() -> Mapping[str, str]:
    """Return the description template of each event type."""
    return {str(event): event.sentence for events in lists_of_events() for event in events}


@cache
def looks() -> Mapping[str, str]:
    """Return the timeline style of each event type."""
    return {str(event): event.look for events in lists_of_events() for event in events}


def sentence_of(event: Event, values: Mapping[str, str]) -> str:
    """Describe an event, using the private values that have not been erased."""
    return sentence_for(event.facts, event.stream, values)


def sentence_for(body: Mapping[str, Any], stream: str, values: Mapping[str, str]) -> str:
    """Describe an entry's body, using the given private values."""
    event_type = str(body.get("type", ""))
    template = sentence_templates().get(event_type)
    if template is None:
        return f"{event_type} ({stream})".strip()
    facts = _Facts(part_of(body, "data"))
    facts.update({"object": part_of(body, "object").get("label", stream)})
    facts.update({"project": body.get("project") or ""})
    facts.update(values)
    return template.format_map(facts).strip()


def with_sentences(events: Iterable[Event]) -> list[Event]:
    """Return the events with ``sentence``, ``actor_name`` and ``disclosed`` set, in one query."""
    event_list = list(events)
    values_by_event = disclosed([event.pk for event in event_list])
    for event in event_list:
        values = values_by_event.get(event.pk, {})
        event.disclosed = values  # type: ignore[attr-defined]  # not a model field
        event.actor_name = values.get("actor", ERASED)  # type: ignore[attr-defined]  # not a model field
        event.sentence = sentence_of(event, values)  # type: ignore[attr-defined]  # not a model field
    return event_list
