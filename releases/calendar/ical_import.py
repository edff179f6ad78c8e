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
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NoReturn
from zoneinfo import ZoneInfo

from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.zones import find_zone, get_selectable_zones
from releases.recurrence.rules import (
    TimeSpan,
    get_series_end,
    normalize_rule,
    parse_rule_parts,
    split_series,
)

if TYPE_CHECKING:
    from icalendar import Calendar

MAX_CALENDAR_BYTES: Final = 1_000_000
"""The size limit of an imported file."""
MAX_IMPORTED_FREEZES: Final = 500

_LINE_FOLD: Final = re.compile(rb"\r?\n[ \t]")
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
    from icalendar import Calendar  # noqa: PLC0415 -- slow to import

    if len(content) > MAX_CALENDAR_BYTES:
        _reject_file(f"The calendar file exceeds the limit of {MAX_CALENDAR_BYTES:,} bytes.")
    try:
        calendar = Calendar.from_ical(_decode(content))
        components = calendar.walk("VEVENT")
    except (ValueError, KeyError, IndexError, TypeError) as error:
        raise InvalidInput.for_field(
            "file", "The file is not a valid iCalendar (.ics) file."
        ) from error
    if not components:
        _reject_file("The calendar contains no events.")
    for component in components:
        _validate_event(component)
    resolver, result = _TimeZoneResolver(calendar, zone), ImportedCalendar()
    for uid, related in _group_by_uid(components).items():
        result.events.append(_read_event(uid, related, resolver, result.skipped))
    if (count := len(result.freezes)) > MAX_IMPORTED_FREEZES:
        _reject_file(
            f"The calendar contains {count} freezes. You can import at most {MAX_IMPORTED_FREEZES} at a time."
        )
    return result


def _group_by_uid(components: Sequence[Any]) -> dict[str, list[Any]]:
    """Group the latest revision of each series with its moved dates (RFC 5545, 3.8.4.4 and 3.8.7.4)."""
    revisions = defaultdict(list)
    for component in components:
        uid = (
            str(component.get("uid", ""))
            or f"{_get_title(component)} {_get_date_text(component, 'dtstart')}"
        )
        revisions[uid, _get_date_text(component, "recurrence-id")].append(component)
    groups = defaultdict(list)
    for (uid, moved_from), versions in revisions.items():
        sequence = max(map(_get_sequence, versions))
        latest = {
            (_get_title(version), _get_date_text(version, "dtstart")): version
            for version in versions
            if _get_sequence(version) == sequence
        }
        for (title, start), component in latest.items():
            # Some generators give every event the same UID.
            key = uid if moved_from or len(latest) == 1 else f"{uid} {title} {start}"
            groups[sha256(key.encode(errors="replace")).hexdigest()].append(component)
    return groups


def _get_sequence(component: Any) -> int:
    sequence = component.get("sequence")
    return sequence if isinstance(sequence, int) else 0


def _get_title(component: Any) -> str:
    return str(component.get("summary", "")).strip()[:100]


def _get_date_text(component: Any, name: str) -> str:
    return str(component[name].dt) if name in component else ""


def _decode(content: bytes) -> str:
    """Decode the file. Lines are unfolded first, because a fold can split a multibyte character."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content.decode("utf-16", errors="replace")
    unfolded = _LINE_FOLD.sub(b"", content)
    try:
        return unfolded.decode("utf-8-sig")
    except UnicodeDecodeError:
        return unfolded.decode("cp1252", errors="replace")


class _TimeZoneResolver:
    """Resolve the time zones of one file.

    The library caches zones by name for the lifetime of the process, but two files can define
    "Customized Time Zone" differently. Only its naive local times are therefore used.
    """

    def __init__(self, calendar: "Calendar", default_zone: str) -> None:
        from icalendar import Timezone  # noqa: PLC0415 -- slow to import

        self._default_zone = default_zone
        self._definitions = {
            str(component.get("tzid")): component
            for component in calendar.walk("VTIMEZONE")
            if isinstance(component, Timezone)
        }
        self._resolved: dict[str, str] = {}
        if declared := str(calendar.get("x-wr-timezone", "")).strip():
            self._default_zone = self._resolve_zone(declared)

    def get_zone_name(self, date_property: Any) -> str:
        """Return the IANA time zone name of a date property."""
        tzid = str(date_property.params.get("TZID", ""))
        if not tzid:
            return "UTC" if getattr(date_property.dt, "tzinfo", None) else self._default_zone
        if tzid not in self._resolved:
            self._resolved[tzid] = self._resolve_zone(tzid)
        return self._resolved[tzid]

    def to_utc(self, date_property: Any) -> datetime:
        """Convert a date property to UTC. All-day events start at midnight."""
        value = date_property.dt
        if not isinstance(value, datetime):
            value = datetime.combine(value, time())
        return value.replace(tzinfo=ZoneInfo(self.get_zone_name(date_property))).astimezone(UTC)

    def find_day_boundary(self, instant: datetime) -> date | None:
        """Return the day that a UTC time stands for, if it is the start or end of one in a zone of the file.

        Outlook writes the last day of an all-day series as midnight of the calendar's own zone, in UTC.
        """
        zones = [self._default_zone, "UTC"]
        for name in self._definitions:
            with suppress(InvalidInput):
                zones.append(self._resolve_zone(name))
        local = (instant.astimezone(ZoneInfo(zone)) for zone in zones)
        return next((clock.date() for clock in local if clock.time() in _DAY_BOUNDS), None)

    def resolve_occurrence(self, date_property: Any, start: Any) -> datetime:
        """Return the start of the occurrence that an EXDATE or RECURRENCE-ID names.

        Writers mix dates and times here, so the value is read in the form and zone of the series' ``start``.
        """
        value, zone = date_property.dt, ZoneInfo(self.get_zone_name(start))
        if not isinstance(start.dt, datetime):
            if isinstance(value, datetime):
                is_utc = value.tzinfo and "TZID" not in date_property.params
                value = (
                    (self.find_day_boundary(value) or value.astimezone(zone).date())
                    if is_utc
                    else value.date()
                )
            value = datetime.combine(value, time())
        elif not isinstance(value, datetime):
            value = datetime.combine(value, start.dt.time())
        elif value.tzinfo or "TZID" in date_property.params:
            return self.to_utc(date_property)
        return value.replace(tzinfo=zone).astimezone(UTC)

    def _resolve_zone(self, tzid: str) -> str:
        """Resolve an IANA or Windows zone name, or else find a zone with the same offsets."""
        from icalendar.timezone.windows_to_olson import WINDOWS_TO_OLSON  # noqa: PLC0415 -- slow to import

        # Some apps use globally unique IDs such as /example.org/Europe/Berlin.
        parts = tzid.strip("/").split("/")
        for number in range(len(parts)):
            if find_zone(zone_name := "/".join(parts[number:])):
                return zone_name
        if tzid in WINDOWS_TO_OLSON:
            return WINDOWS_TO_OLSON[tzid]
        definition = self._definitions.get(tzid)
        offsets = _get_weekly_offsets(definition.to_tz(lookup_tzid=False)) if definition else None
        candidates = (self._default_zone, *get_selectable_zones()) if offsets else ()
        match = next(
            (
                candidate
                for candidate in candidates
                if _get_weekly_offsets(ZoneInfo(candidate)) == offsets
            ),
            None,
        )
        if match is None:
            _reject_file(f"Unknown time zone {tzid!r:.80}. Use an IANA name such as Europe/Berlin.")
        return match


def _get_weekly_offsets(zone: tzinfo) -> list[timedelta | None]:
    """Return the UTC offset for each week of the next year, as a fingerprint of the zone."""
    noon = timezone.now().replace(hour=12, minute=0, second=0, microsecond=0, tzinfo=zone)
    return [(noon + timedelta(weeks=week)).utcoffset() for week in range(_WEEKS_COMPARED)]


def _read_event(
    uid: str, related: Sequence[Any], resolver: _TimeZoneResolver, skipped: list[SkippedEvent]
) -> ImportedEvent:
    series: Any = next((component for component in related if "recurrence-id" not in component), {})
    moved = [component["recurrence-id"] for component in related if "recurrence-id" in component]
    event = ImportedEvent(uid, is_complete=bool(series))
    for component in related:
        name = _get_title(component) or _get_title(series) or "Untitled event"
        starts = resolver.to_utc(component["dtstart"]) if "dtstart" in component else None
        if any(str(part.get("status", "")).upper() == "CANCELLED" for part in (component, series)):
            skipped.append(SkippedEvent(name, starts, "The event is canceled."))
        elif problem := _find_problem(component, resolver):
            skipped.append(SkippedEvent(name, starts, problem))
            event.is_complete = False  # a broken revision must not remove a freeze
        else:
            reason = str(component.get("description") or series.get("description", "")).strip()
            times = list(_iter_future_runs(component, name, resolver, moved))
            event.freezes += [
                {"name": name, "reason": reason[:2000] or name, **run} for run in times
            ]
            if not times:
                skipped.append(SkippedEvent(name, starts, "The event has no date in the future."))
    return event


def _find_problem(component: Any, resolver: _TimeZoneResolver) -> str:
    if "dtstart" not in component:
        return "The event has no start."
    first = _get_first_occurrence(component, resolver)
    if first.ends is None or first.ends <= first.starts:
        return "The event has no duration, or ends before it starts."
    return ""


def _iter_future_runs(
    event: Any, name: str, resolver: _TimeZoneResolver, moved: Sequence[Any]
) -> Iterator[dict[str, Any]]:
    if "rdate" in event:
        _reject_file(f"{name}: RDATE is not supported. Create a separate event for each date.")
    first, zone = _get_first_occurrence(event, resolver), resolver.get_zone_name(event["dtstart"])
    times = [(first, "")]
    if "rrule" in event and "recurrence-id" not in event:
        excluded = {
            resolver.resolve_occurrence(day, event["dtstart"])
            for day in (*_get_excluded_dates(event), *moved)
        }
        try:
            rule = normalize_rule(_get_rule(event, resolver), first.starts, zone)
        except InvalidInput as error:
            _reject_file(f"{name}: {error.message}")
        times = list(split_series(rule, zone, first, excluded))
    for span, recurrence in times:
        ends = span.ends or span.starts
        last_end = get_series_end(recurrence, zone, span.starts, ends) if recurrence else ends
        if last_end is None or last_end > timezone.now():
            yield {
                "starts_at": span.starts,
                "ends_at": ends,
                "recurrence": recurrence,
                "time_zone": zone,
            }


def _get_rule(event: Any, resolver: _TimeZoneResolver) -> str:
    """Return the RRULE. UNTIL of an all-day series becomes a date, so that it works in any time zone."""
    parts = parse_rule_parts(event["rrule"].to_ical().decode())
    if parts.get("UNTIL", "").endswith("Z") and not isinstance(event["dtstart"].dt, datetime):
        with suppress(OverflowError):
            if day := resolver.find_day_boundary(datetime.fromisoformat(parts["UNTIL"])):
                parts["UNTIL"] = f"{day:%Y%m%d}"
    return ";".join(f"{name}={value}" for name, value in parts.items())


def _validate_event(event: Any) -> None:
    name = _get_title(event) or "Untitled event"
    timing = ("dtstart", "dtend", "duration", "rrule", "recurrence-id")
    for broken, _ in event.errors:
        if str(broken).lower() in {*timing, "exdate"}:
            _reject_file(
                f"{name}: {broken} has an invalid value. Correct it and import the file again."
            )
    for property_name in timing:
        if isinstance(event.get(property_name), list):
            _reject_file(
                f"{name}: {property_name.upper()} appears more than once. Create a separate event "
                "for each value."
            )
    if "recurrence-id" in event and "RANGE" in event["recurrence-id"].params:
        _reject_file(
            f"{name}: RANGE=THISANDFUTURE is not supported. Split the series into two events."
        )


def _get_first_occurrence(event: Any, resolver: _TimeZoneResolver) -> TimeSpan:
    start = event["dtstart"]
    starts = resolver.to_utc(start)
    # Add days in local time, because a day has 23 or 25 hours when daylight saving time changes.
    local = starts.astimezone(ZoneInfo(resolver.get_zone_name(start)))
    ends = starts
    if "dtend" in event:
        ends = resolver.to_utc(event["dtend"])
    elif "duration" in event:
        days, rest = divmod(event.decoded("duration"), timedelta(days=1))
        ends = (local + timedelta(days=days)).astimezone(UTC) + rest
    if ends == starts and not isinstance(start.dt, datetime):
        ends = (local + timedelta(days=1)).astimezone(UTC)
    return TimeSpan(starts, ends)


def _get_excluded_dates(event: Any) -> list[Any]:
    excluded = event.get("exdate", [])
    return [
        day for days in (excluded if isinstance(excluded, list) else [excluded]) for day in days.dts
    ]


def _reject_file(message: str) -> NoReturn:
    raise InvalidInput.for_field("file", message)
