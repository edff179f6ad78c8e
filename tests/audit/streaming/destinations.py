"""Helpers that create streaming destinations and read the records they received."""

import json
from pathlib import Path

from django.conf import settings

from assurance.destinations.actions.create import create_destination
from audit.streaming.models import Destination
from audit.streaming.sending import deliver_pending
from audit.streaming.spec import DestinationSpec


def make_destination(by, *, name="siem", from_now=False, **fields) -> Destination:
    return create_destination(DestinationSpec(name=name, **fields), from_now=from_now, by=by)


def send(destination: Destination, *, worker="one") -> Destination:
    """Deliver batches until none is due, and return the refreshed destination."""
    while deliver_pending(destination.pk, worker=worker):
        pass
    destination.refresh_from_db()
    return destination


def skip_backoff(destination: Destination) -> Destination:
    """Clear the destination's backoff."""
    Destination.objects.filter(pk=destination.pk).update(not_before=None)
    return destination


def messages_of(receiver) -> list[dict]:
    return [json.loads(body) for _, body in receiver.received]


def records_of(receiver) -> list[dict]:
    return [record for message in messages_of(receiver) for record in message["records"]]


def path_of(destination: Destination) -> Path:
    return Path(settings.STREAMING_ROOT) / destination.file_name


def lines_of(path: Path) -> list[dict]:
    """Return the entries in a file, skipping invalid JSON and other records."""
    records = []
    for line in path.read_bytes().splitlines():
        try:
            records.append(json.loads(line))
        except ValueError:
            continue
    return [record for record in records if "leaf_index" in record]


def indexes(records) -> list[int]:
    return [record["leaf_index"] for record in records]
