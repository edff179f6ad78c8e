"""Parse freezes from iCalendar (RFC 5545) files, using the icalendar library.

Calendar apps differ in their output. Outlook uses Windows or free-text time zone names, and old
versions use Windows-1252. Google Calendar and Apple Calendar exclude and move single dates of a
series.
"""

import codecs
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from hashlib import sha256
from typing import Any, Final, NamedTuple, NoReturn
from zoneinfo import ZoneInfo

from django.utils import timezone
from icalendar import Calendar, Timezone
from icalendar.timezone.windows_to_olson import WINDOWS_TO_OLSON

from catalog.errors import InvalidInput
from catalog.zones import names_to_choose, zone_named
from releases.calendar.recurrence import Span, checked_rule, end_of, parts_of, runs

LARGEST: Final = 1_000_000
"""The size limit of an imported file."""
MOST_FREEZES: Final = 500

_FOLD: Final = re.compile(rb"\r?\n[ \t]")
_WEEKS_COMPARED: Final = 53
_DAY_BOUNDS: Final = (time(), time(23, 59, 59))


class SkippedEvent(NamedTuple):
    """An event that does not become a freeze."""

    name: str
    starts_at: datetime | None
    reason: str


@dataclass
class ImportedEvent:
    """The freezes of one UID: a single event, or a series with its moved dates.

    Attributes:
        uid: SHA-256 of the UID, which may contain an email address.
        freezes: Arguments for creating the freezes. A series is split at its excluded dates.
        is_complete: Whether these are all its dates. If not, freezes imported earlier must stay.
    """

    uid: str
    freezes: list[dict[str, Any]] = field(default_factory=list)
    is_complete: bool = True


@dataclass(frozen=True)
class ImportedCalendar:
    """The contents of a file."""

    events: list[ImportedEvent] = field(default_factory=list)
    skipped: list[SkippedEvent] = field(default_factory=list)

    @property
    def freezes(self) -> list[dict[str, Any]]:
        """The freezes of all events."""
        return [freeze for event in self.events for freeze in event.freezes]


def read_calendar(content: bytes, *, zone: str) -> ImportedCalendar:
    """Parse a calendar into freezes and skipped events.

    Args:
        zone: Used for all-day events and times without a zone, if the file has no X-WR-TIMEZONE.

    Raises:
        InvalidInput: The file is invalid, too large or uses an unsupported feature.
    """
    if len(content) > LARGEST:
        _refuse(f"The calendar file exceeds the limit of {LARGEST:,} bytes.")
    try:
        calendar = Calendar.from_ical(_text(content))
        components = calendar.walk("VEVENT")
    except (ValueError, KeyError, IndexError, TypeError) as error:
        raise InvalidInput.of("file", "The file is not a valid iCalendar (.ics) file.") from error
    if not components:
        _refuse("The calendar contains no events.")
    for component in components:
        _refuse_unreadable(component)
    resolver, result = _Clocks(calendar, zone), ImportedCalendar()
    for uid, related in _by_uid(components).items():
        result.events.append(_read_event(uid, related, resolver, result.skipped))
    if (count := len(result.freezes)) > MOST_FREEZES:
        _refuse(
            f"The calendar contains {count} freezes. You can import at most {MOST_FREEZES} at a time."
        )
    return result


def freezes_in(content: bytes, *, zone: str) -> list[dict[str, Any]]:
    """Parse a calendar and return only its freezes."""
    return read_calendar(content, zone=zone).freezes


def _by_uid(components: Sequence[Any]) -> dict[str, list[Any]]:
    """Group the latest revision of each series with its moved dates (RFC 5545, 3.8.4.4 and 3.8.7.4)."""
    revisions = defaultdict(list)
    for component in components:
        uid = (
            str(component.get("uid", "")) or f"{_title(component)} {_written(component, 'dtstart')}"
        )
        revisions[uid, _written(component, "recurrence-id")].append(component)
    groups = defaultdict(list)
    for (uid, moved_from), versions in revisions.items():
        sequence = max(map(_sequence, versions))
        latest = {
            (_title(version), _written(version, "dtstart")): version
            for version in versions
            if _sequence(version) == sequence
        }
        for (title, start), component in latest.items():
            # Some generators give every event the same UID.
            key = uid if moved_from or len(latest) == 1 else f"{uid} {title} {start}"
            groups[sha256(key.encode(errors="replace")).hexdigest()].append(component)
    return groups


def _sequence(component: Any) -> int:
    sequence = component.get("sequence")
    return sequence if isinstance(sequence, int) else 0


def _title(component: Any) -> str:
    return str(component.get("summary", "")).strip()[:100]


def _written(component: Any, name: str) -> str:
    return str(component[name].dt) if name in component else ""


def _text(content: bytes) -> str:
    """Decode the file. Lines are unfolded first, because a fold can split a multibyte character."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content.decode("utf-16", errors="replace")
    unfolded = _FOLD.sub(b"", content)
    try:
        return unfolded.decode("utf-8-sig")
    except UnicodeDecodeError:
        return unfolded.decode("cp1252", errors="replace")


class _Clocks:
    """Resolve the time zones of one file.

    The library caches zones by name for the lifetime of the process, but two files can define
    "Customized Time Zone" differently. Only its naive local times are therefore used.
    """

    def __init__(self, calendar: Calendar, default_zone: str) -> None:
        self._own = default_zone
        self._described = {
            str(component.get("tzid")): component
            for component in calendar.walk("VTIMEZONE")
            if isinstance(component, Timezone)
        }
        self._known: dict[str, str] = {}
        if declared := str(calendar.get("x-wr-timezone", "")).strip():
            self._own = self._place(declared)

    def zone_of(self, date_property: Any) -> str:
        """Return the IANA time zone name of a date property."""
        tzid = str(date_property.params.get("TZID", ""))
        if not tzid:
            return "UTC" if getattr(date_property.dt, "tzinfo", None) else self._own
        if tzid not in self._known:
            self._known[tzid] = self._place(tzid)
        return self._known[tzid]

    def moment(self, date_property: Any) -> datetime:
        """Convert a date property to UTC. All-day events start at midnight."""
        value = date_property.dt
        if not isinstance(value, datetime):
            value = datetime.combine(value, time())
        return value.replace(tzinfo=ZoneInfo(self.zone_of(date_property))).astimezone(UTC)

    def day(self, instant: datetime) -> date | None:
        """Return the day that a UTC time stands for, if it is the start or end of one in a zone of the file.

        Outlook writes the last day of an all-day series as midnight of the calendar's own zone, in UTC.
        """
        zones = [self._own, "UTC"]
        for name in self._described:
            with suppress(InvalidInput):
                zones.append(self._place(name))
        local = (instant.astimezone(ZoneInfo(zone)) for zone in zones)
        return next((clock.date() for clock in local if clock.time() in _DAY_BOUNDS), None)

    def occurrence(self, date_property: Any, start: Any) -> datetime:
        """Return the start of the occurrence that an EXDATE or RECURRENCE-ID names.

        Writers mix dates and times here, so the value is read in the form and zone of the series' ``start``.
        """
        value, zone = date_property.dt, ZoneInfo(self.zone_of(start))
        if not isinstance(start.dt, datetime):
            if isinstance(value, datetime):
                is_utc = value.tzinfo and "TZID" not in date_property.params
                value = (
                    (self.day(value) or value.astimezone(zone).date()) if is_utc else value.date()
                )
            value = datetime.combine(value, time())
        elif not isinstance(value, datetime):
            value = datetime.combine(value, start.dt.time())
        elif value.tzinfo or "TZID" in date_property.params:
            return self.moment(date_property)
        return value.replace(tzinfo=zone).astimezone(UTC)

    def _place(self, tzid: str) -> str:
        """Resolve an IANA or Windows zone name, or else find a zone with the same offsets."""
        # Some apps use globally unique IDs such as /example.org/Europe/Berlin.
        parts = tzid.strip("/").split("/")
        for number in range(len(parts)):
            if zone_named(zone_name := "/".join(parts[number:])):
                return zone_name
        if tzid in WINDOWS_TO_OLSON:
            return WINDOWS_TO_OLSON[tzid]
        definition = self._described.get(tzid)
        offsets = _offsets(definition.to_tz(lookup_tzid=False)) if definition else None
        candidates = (self._own, *names_to_choose()) if offsets else ()
        match = next(
            (candidate for candidate in candidates if _offsets(ZoneInfo(candidate)) == offsets),
            None,
        )
        if match is None:
            _refuse(f"Unknown time zone {tzid!r:.80}. Use an IANA name such as Europe/Berlin.")
        return match


def _offsets(zone: tzinfo) -> list[timedelta | None]:
    """Return the UTC offset for each week of the next year, as a fingerprint of the zone."""
    noon = timezone.now().replace(hour=12, minute=0, second=0, microsecond=0, tzinfo=zone)
    return [(noon + timedelta(weeks=week)).utcoffset() for week in range(_WEEKS_COMPARED)]


def _read_event(
    uid: str, related: Sequence[Any], resolver: _Clocks, skipped: list[SkippedEvent]
) -> ImportedEvent:
    series: Any = next((component for component in related if "recurrence-id" not in component), {})
    moved = [component["recurrence-id"] for component in related if "recurrence-id" in component]
    event = ImportedEvent(uid, is_complete=bool(series))
    for component in related:
        name = _title(component) or _title(series) or "Untitled event"
        starts = resolver.moment(component["dtstart"]) if "dtstart" in component else None
        if any(str(part.get("status", "")).upper() == "CANCELLED" for part in (component, series)):
            skipped.append(SkippedEvent(name, starts, "The event is canceled."))
        elif problem := _problem(component, resolver):
            skipped.append(SkippedEvent(name, starts, problem))
            event.is_complete = False  # a broken revision must not remove a freeze
        else:
            reason = str(component.get("description") or series.get("description", "")).strip()
            times = list(_future_times(component, name, resolver, moved))
            event.freezes += [
                {"name": name, "reason": reason[:2000] or name, **run} for run in times
            ]
            if not times:
                skipped.append(SkippedEvent(name, starts, "The event has no date in the future."))
    return event


def _problem(component: Any, resolver: _Clocks) -> str:
    if "dtstart" not in component:
        return "The event has no start."
    first = _first_time(component, resolver)
    if first.ends is None or first.ends <= first.starts:
        return "The event has no duration, or ends before it starts."
    return ""


def _future_times(
    event: Any, name: str, resolver: _Clocks, moved: Sequence[Any]
) -> Iterator[dict[str, Any]]:
    if "rdate" in event:
        _refuse(f"{name}: RDATE is not supported. Create a separate event for each date.")
    first, zone = _first_time(event, resolver), resolver.zone_of(event["dtstart"])
    times = [(first, "")]
    if "rrule" in event and "recurrence-id" not in event:
        excluded = {
            resolver.occurrence(day, event["dtstart"]) for day in (*_excluded(event), *moved)
        }
        try:
            rule = checked_rule(_rule(event, resolver), first.starts, zone)
        except InvalidInput as error:
            _refuse(f"{name}: {error.sentence}")
        times = list(runs(rule, zone, first, excluded))
    for span, recurrence in times:
        ends = span.ends or span.starts
        last_end = end_of(recurrence, zone, span.starts, ends) if recurrence else ends
        if last_end is None or last_end > timezone.now():
            yield {
                "starts_at": span.starts,
                "ends_at": ends,
                "recurrence": recurrence,
                "time_zone": zone,
            }


def _rule(event: Any, resolver: _Clocks) -> str:
    """Return the RRULE. UNTIL of an all-day series becomes a date, so that it works in any time zone."""
    parts = parts_of(event["rrule"].to_ical().decode())
    if parts.get("UNTIL", "").endswith("Z") and not isinstance(event["dtstart"].dt, datetime):
        with suppress(OverflowError):
            if day := resolver.day(datetime.fromisoformat(parts["UNTIL"])):
                parts["UNTIL"] = f"{day:%Y%m%d}"
    return ";".join(f"{name}={value}" for name, value in parts.items())


def _refuse_unreadable(event: Any) -> None:
    name = _title(event) or "Untitled event"
    timing = ("dtstart", "dtend", "duration", "rrule", "recurrence-id")
    for broken, _ in event.errors:
        if str(broken).lower() in {*timing, "exdate"}:
            _refuse(f"{name}: {broken} has an invalid value. Correct it and import the file again.")
    for property_name in timing:
        if isinstance(event.get(property_name), list):
            _refuse(
                f"{name}: {property_name.upper()} appears more than once. Create a separate event "
                "for each value."
            )
    if "recurrence-id" in event and "RANGE" in event["recurrence-id"].params:
        _refuse(f"{name}: RANGE=THISANDFUTURE is not supported. Split the series into two events.")


def _first_time(event: Any, resolver: _Clocks) -> Span:
    start = event["dtstart"]
    starts = resolver.moment(start)
    # Add days in local time, because a day has 23 or 25 hours when daylight saving time changes.
    local = starts.astimezone(ZoneInfo(resolver.zone_of(start)))
    ends = starts
    if "dtend" in event:
        ends = resolver.moment(event["dtend"])
    elif "duration" in event:
        days, rest = divmod(event.decoded("duration"), timedelta(days=1))
        ends = (local + timedelta(days=days)).astimezone(UTC) + rest
    if ends == starts and not isinstance(start.dt, datetime):
        ends = (local + timedelta(days=1)).astimezone(UTC)
    return Span(starts, ends)


def _excluded(event: Any) -> list[Any]:
    excluded = event.get("exdate", [])
    return [
        day for days in (excluded if isinstance(excluded, list) else [excluded]) for day in days.dts
    ]


def _refuse(message: str) -> NoReturn:
    raise InvalidInput.of("file", message)
