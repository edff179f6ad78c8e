"""Import freezes from an iCalendar file, such as a holiday calendar."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Any
from uuid import uuid4

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.record import record
from catalog.models import User
from catalog.validation import complaints_of, refuse
from releases.actions.change_period import edit_period
from releases.actions.set_period import enter_period
from releases.audit_events import ReleaseEvent
from releases.calendar.from_ical import ImportedEvent, SkippedEvent, read_calendar
from releases.calendar.periods import require_scope
from releases.calendar.turns import write_calendar
from releases.marking import mark_for_evaluation
from releases.models import Period, PeriodKind


@dataclass(frozen=True)
class ImportResult:
    """The result of an import. ``removed`` are freezes whose events were canceled or lost dates."""

    created: list[Period] = field(default_factory=list)
    updated: list[Period] = field(default_factory=list)
    unchanged: list[Period] = field(default_factory=list)
    removed: list[Period] = field(default_factory=list)
    skipped: list[SkippedEvent] = field(default_factory=list)


@transaction.atomic(durable=True)
def import_freezes(content: bytes, *, zone: str, by: User, **scope: Any) -> ImportResult:
    """Make the freezes of one scope match the events of a file. Nothing changes if the file is rejected.

    An event matches the freezes that were imported from its UID for exactly this scope. Freezes whose events
    are not in the file stay.

    Args:
        zone: for all-day events and times without a zone, if the file declares none.
        scope: ``projects``, ``tiers`` and ``environments`` as for one freeze, and ``allows`` for new freezes.

    Raises:
        NotPermitted: without permission to set a freeze in that scope.
        InvalidInput: the file is not a calendar, or an event repeats in a way that a freeze cannot.
    """
    write_calendar()
    require_scope([project.pk for project in scope.get("projects", ())], by)
    refuse(complaints_of(Period(time_zone=zone), "time_zone"))
    calendar = read_calendar(content, zone=zone)
    existing = _match(calendar.events, _imported_before(scope))
    result = ImportResult(skipped=calendar.skipped)
    for_new = {**scope, "taken_with": uuid4()}
    for event in calendar.events:
        for period, freeze in _pair(existing[event.uid], event):
            if period and freeze:
                (result.updated if edit_period(period, freeze, by=by) else result.unchanged).append(
                    period
                )
            elif freeze:
                fields = {**freeze, **for_new, "import_uid": event.uid}
                result.created.append(enter_period(PeriodKind.FREEZE, fields, by=by))
            elif period:
                result.removed.append(_remove(period, by=by))
    return result


def _imported_before(scope: Mapping[str, Any]) -> list[Period]:
    return list(
        Period.objects.standing()
        .filter(
            Q(over_at=None) | Q(over_at__gt=timezone.now()),
            taken_with__isnull=False,
            project_ids=sorted({project.pk for project in scope.get("projects", ())}),
            tiers=sorted(set(scope.get("tiers", ()))),
            environment_names=sorted(set(scope.get("environments", ()))),
        )
        .order_by("starts_at", "pk")
    )


def _match(events: Sequence[ImportedEvent], periods: Sequence[Period]) -> dict[str, list[Period]]:
    """Group the freezes by UID. A freeze imported without its UID is matched by name and start."""
    uids = {
        (freeze["name"], freeze["starts_at"]): event.uid
        for event in events
        for freeze in event.freezes
    }
    matched = defaultdict(list)
    for period in periods:
        if not period.import_uid and (uid := uids.get((period.name, period.starts_at))):
            period.import_uid = uid
            period.save(update_fields=["import_uid"])
        matched[period.import_uid].append(period)
    return matched


def _pair(
    periods: Sequence[Period], event: ImportedEvent
) -> list[tuple[Period | None, dict[str, Any] | None]]:
    """Pair stored freezes with the event's: those with the same start first, then the others in order."""
    left, moved = list(periods), []
    pairs: list[tuple[Period | None, dict[str, Any] | None]] = []
    for freeze in event.freezes:
        same = next((period for period in left if period.starts_at == freeze["starts_at"]), None)
        if same:
            left.remove(same)
            pairs.append((same, freeze))
        else:
            moved.append(freeze)
    return [*pairs, *zip_longest(left if event.is_complete else (), moved)]


def _remove(period: Period, *, by: User) -> Period:
    reason = "The imported calendar no longer has this date."
    period.lifted_at, period.lifted_by, period.why_lifted = timezone.now(), by, reason
    period.save(update_fields=["lifted_at", "lifted_by", "why_lifted"])
    record(ReleaseEvent.PERIOD_LIFTED, subject=period, by=by, private={"reason": reason})
    mark_for_evaluation(period.concerned)
    return period
