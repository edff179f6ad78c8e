"""Update a destination's configuration."""

from typing import Any

from django.db import transaction

from assurance.destinations.actions.config import (
    check_destination_unique,
    get_audited_config,
    reject_tokens,
)
from assurance.destinations.actions.locking import lock_destination
from assurance.destinations.permissions import require_destination_manager
from audit.audit_events import StreamEvent
from audit.recording.record import record
from audit.streaming.models import CONFIGURABLE_FIELDS, Destination
from audit.streaming.spec import DestinationSpec
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def update_destination(pk: int, changes: dict[str, Any], *, by: Any) -> Destination:
    """Update the given fields and reset the backoff. The cursor does not move.

    Raises:
        StreamingPermissionDenied: ``by`` is not an administrator.
        StreamingError: The configuration is invalid or the name is taken.
        StreamingInvalidState: The destination was deleted.
    """
    destination = lock_destination(pk)
    require_destination_manager(by)
    before = DestinationSpec.from_destination(destination)
    after = before.with_changes(changes).validated()
    reject_tokens(after, before)
    check_destination_unique(after, exclude_pk=destination.pk)
    changed = [name for name in CONFIGURABLE_FIELDS if before.values[name] != after.values[name]]
    if not changed:
        return destination
    facts = get_audited_config(destination)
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
        after=get_audited_config(destination),
    )
    return destination
