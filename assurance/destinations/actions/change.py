"""Update a destination's configuration."""

from typing import Any

from django.db import transaction

from assurance.destinations.actions.locking import lock_destination
from assurance.destinations.actions.naming import facts_of, refuse_taken
from assurance.destinations.rule import ensure_may_stream
from audit.audit_events import StreamEvent
from audit.record import record
from audit.streaming.models import CONFIGURED, Destination
from audit.streaming.wanted import Wanted


@transaction.atomic(durable=True)
def change_destination(pk: int, changes: dict[str, Any], *, by: Any) -> Destination:
    """Update the given fields and reset the backoff. The cursor does not move.

    Raises:
        StreamingNotAllowed: ``by`` is not an administrator.
        StreamingRefused: The configuration is invalid or the name is taken.
        StreamingWrongMoment: The destination was deleted.
    """
    destination = lock_destination(pk)
    ensure_may_stream(by)
    before = Wanted.of(destination)
    after = before.with_changes(changes).checked()
    refuse_taken(after, but=destination.pk)
    changed = [name for name in CONFIGURED if before.values[name] != after.values[name]]
    if not changed:
        return destination
    facts = facts_of(destination)
    for name in changed:
        setattr(destination, name, after.values[name])
    destination.failures, destination.tries, destination.trouble = 0, 0, ""
    destination.not_before = destination.sending_until = None
    destination.save(
        update_fields=[*changed, "failures", "tries", "trouble", "not_before", "sending_until"]
    )
    record(
        StreamEvent.CHANGED,
        subject=destination,
        by=by,
        changed=", ".join(changed),
        before=facts,
        after=facts_of(destination),
    )
    return destination
