"""Load the context of audit events in a constant number of queries."""

from collections.abc import Iterable

from audit.models import Event
from audit.parts import get_facts_section
from audit.privacy.disclosures import get_disclosed_values
from integrations.notifications.message import EventContext
from releases.models import ChangeRequest


def load_event_contexts(events: Iterable[Event]) -> list[EventContext]:
    """Return each event with its subject's current state, in the same order."""
    event_list = list(events)
    numbers = {event.pk: _get_change_request_number(event) for event in event_list}
    requests = (
        ChangeRequest.objects.select_related("project", "environment", "release", "requested_by")
        .prefetch_related("contributors", "approvals", "gate_results")
        .in_bulk([number for number in set(numbers.values()) if number is not None])
    )
    personal_data = get_disclosed_values(list(numbers)) if event_list else {}
    return [
        EventContext(event, requests.get(numbers[event.pk] or 0), personal_data.get(event.pk, {}))
        for event in event_list
    ]


def _get_change_request_number(event: Event) -> int | None:
    subject = get_facts_section(event.facts, "object")
    number = subject.get("id")
    return number if subject.get("type") == "change-request" and isinstance(number, int) else None
