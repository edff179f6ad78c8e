"""Report entries that the sequencer rejected until an operator has reviewed them."""

from typing import Final

from django.db.models import QuerySet

from audit.audit_events import AuditEvent
from audit.doctor.results import fetch_value
from audit.integrity.problems import ProblemCollector
from audit.models import RefusedEntry
from audit.sequencer.validation import find_entry_error

# Anyone with the application's database credentials can forge a review event. It therefore never
# covers later entries, and is ignored if it has no number or was itself rejected.
_LAST_REVIEWED_ID_SQL: Final = """
SELECT coalesce(max(greatest(least((facts #>> '{data,up_to}')::numeric, id), 0))::bigint, 0)
FROM audit_event
WHERE type = %s AND jsonb_typeof(facts #> '{data,up_to}') = 'number'
    AND NOT EXISTS (SELECT FROM audit_refusedentry r WHERE r.event_id = audit_event.id)
"""


def get_unreviewed_rejections() -> QuerySet[RefusedEntry]:
    """Return the unreviewed rejected entries, oldest first."""
    last_reviewed_id = fetch_value(_LAST_REVIEWED_ID_SQL, str(AuditEvent.REFUSALS_SETTLED))
    return (
        RefusedEntry.objects.filter(pk__gt=last_reviewed_id).select_related("event").order_by("pk")
    )


def describe_rejection(rejection: RefusedEntry) -> str:
    event = rejection.event
    return (
        f"Event {event.pk} ({event.stream} #{event.stream_seq}, recorded by {event.db_user} at "
        f"{event.recorded_at:%Y-%m-%d %H:%M:%S} UTC) was rejected by the sequencer. "
        f"{rejection.reason}"
    )


def get_rejection_alert_message() -> str:
    """Return the alert message, or an empty string if there are no unreviewed entries."""
    rejections = get_unreviewed_rejections()
    first = rejections.first()
    if first is None:
        return ""
    more = f" Other rejected entries: {count}." if (count := rejections.count() - 1) else ""
    return (
        "An event was written to the database without going through Gatehouse. "
        f"{describe_rejection(first)}{more} Find out who has the application's database credentials, then "
        "run: manage.py refused_entries --settle REASON"
    )


def check_rejected_entries(problems: ProblemCollector) -> None:
    """Check that every rejected entry is really invalid and has been reviewed."""
    for rejection in get_unreviewed_rejections()[:100]:
        problems.add("refused", describe_rejection(rejection))
    rejections = RefusedEntry.objects.select_related("event").order_by("pk")
    for rejection in rejections.iterator(chunk_size=500):
        if find_entry_error(bytes(rejection.event.entry)) is None:
            problems.add(
                "wrongly rejected",
                f"Event {rejection.pk} was rejected by the sequencer although its entry is valid.",
            )
