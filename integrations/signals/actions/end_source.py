"""Disable an alert source."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import NotPermitted, WrongMoment
from catalog.models import User
from catalog.permissions import Permission, administers, require
from integrations.signals.audit_events import SignalEvent
from integrations.signals.models import SignalSource


@transaction.atomic(durable=True)
def end_source(source: SignalSource, *, by: User) -> SignalSource:
    """Revoke the source's token. Its alerts are kept, and close once they are stale.

    Raises:
        NotPermitted: the user cannot manage the source's project, or all projects.
        InvalidState: the source is already disabled.
    """
    row = SignalSource.objects.select_for_update(no_key=True).get(pk=source.pk)
    if row.project is not None:
        require(Permission.MANAGE_PROJECT, by, row.project)
    elif not administers(by):
        raise NotPermitted(
            "Only administrators can disable an alert source that covers all projects."
        )
    if row.ended_at is not None:
        raise WrongMoment(f"The alert source {row} is already disabled.")
    row.ended_at = timezone.now()
    row.save(update_fields=["ended_at"])
    record(SignalEvent.SOURCE_ENDED, subject=row, by=by)
    return row
