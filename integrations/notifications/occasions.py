"""Load the context of audit events in a constant number of queries."""

from collections.abc import Iterable

from audit.models import Event
from audit.parts import part_of
from audit.privacy.disclosures import disclosed
from integrations.notifications.message import Occasion
from releases.models import ChangeRequest


def occasions_of(events: Iterable[Event]) -> list[Occasion]:
    """Return each event with its subject's current state, in the same order."""
    event_list = list(events)
    numbers = {event.pk: _number_of(event) for event in event_list}
    requests = (
        ChangeRequest.objects.select_related("project", "environment", "release", "requested_by")
        .prefetch_related("contributors", "approvals")
        .in_bulk([number for number in set(numbers.values()) if number is not None])
    )
    personal_data = disclosed(list(numbers)) if event_list else {}
    return [
        Occasion(event, requests.get(numbers[event.pk] or 0), personal_data.get(event.pk, {}))
        for event in event_list
    ]


def _number_of(event: Event) -> int | None:
    subject = part_of(event.facts, "object")
    number = subject.get("id")
    return number if subject.get("type") == "change-request" and isinstance(number, int) else None
