"""Freezes out of a calendar that another program wrote: iCalendar, RFC 5545, by the library of that name.

Programs differ in what they write. Outlook calls time zones as Windows does, or as somebody typed them, and
old versions write the characters of Windows. Google Calendar and Apple's leave days out of a series and move
others.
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
"""Bytes of a calendar that is imported."""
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
        freezes: as ``set_period`` takes them. A series with excluded dates has one for each run between them.
        is_complete: whether these are all its dates; if not, freezes imported earlier must stay.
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
    """Return the freezes that the events of a calendar describe, and the events that describe none.

    Args:
        zone: for all-day events and times without a zone, if the file has no X-WR-TIMEZONE.

    Raises:
        InvalidInput: it is no calendar, too large, or says what no freeze can.
    """
    if len(content) > LARGEST:
        _refuse(f"A calendar has at most {LARGEST:,} bytes.")
    try:
        calendar = Calendar.from_ical(_text(content))
        components = calendar.walk("VEVENT")
    except (ValueError, KeyError, IndexError, TypeError) as error:
        raise InvalidInput.of("file", "This is no iCalendar file.") from error
    if not components:
        _refuse("There is no event in this calendar.")
    for component in components:
        _refuse_unreadable(component)
    clocks, result = _Clocks(calendar, zone), ImportedCalendar()
    for uid, related in _by_uid(components).items():
        result.events.append(_read_event(uid, related, clocks, result.skipped))
    if (count := len(result.freezes)) > MOST_FREEZES:
        _refuse(f"That would be {count} freezes; at most {MOST_FREEZES} are taken at once.")
    return result


def freezes_in(content: bytes, *, zone: str) -> list[dict[str, Any]]:
    """Return only the freezes of ``read_calendar``."""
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
    """Return the characters. A line may be folded in the middle of one."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content.decode("utf-16", errors="replace")
    whole = _FOLD.sub(b"", content)
    try:
        return whole.decode("utf-8-sig")
    except UnicodeDecodeError:
        return whole.decode("cp1252", errors="replace")


class _Clocks:
    """By whose clocks the times of one file are told.

    The library keeps a zone by its name for as long as the process lives, and two files may mean two by
    "Customized Time Zone". So it is asked only for what stands on the wall.
    """

    def __init__(self, calendar: Calendar, own: str) -> None:
        self._own = own
        self._described = {
            str(each.get("tzid")): each
            for each in calendar.walk("VTIMEZONE")
            if isinstance(each, Timezone)
        }
        self._known: dict[str, str] = {}
        if declared := str(calendar.get("x-wr-timezone", "")).strip():
            self._own = self._place(declared)

    def zone_of(self, written: Any) -> str:
        """Return whose clocks tell a time of the file."""
        named = str(written.params.get("TZID", ""))
        if not named:
            return "UTC" if getattr(written.dt, "tzinfo", None) else self._own
        if named not in self._known:
            self._known[named] = self._place(named)
        return self._known[named]

    def moment(self, written: Any) -> datetime:
        """Return a time of the file; a whole day begins at midnight."""
        when = written.dt
        if not isinstance(when, datetime):
            when = datetime.combine(when, time())
        return when.replace(tzinfo=ZoneInfo(self.zone_of(written))).astimezone(UTC)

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

    def occurrence(self, written: Any, start: Any) -> datetime:
        """Return the start of the occurrence that an EXDATE or RECURRENCE-ID names.

        Writers mix dates and times here, so the value is read in the form and zone of the series' ``start``.
        """
        when, zone = written.dt, ZoneInfo(self.zone_of(start))
        if not isinstance(start.dt, datetime):
            if isinstance(when, datetime):
                is_utc = when.tzinfo and "TZID" not in written.params
                when = (self.day(when) or when.astimezone(zone).date()) if is_utc else when.date()
            when = datetime.combine(when, time())
        elif not isinstance(when, datetime):
            when = datetime.combine(when, start.dt.time())
        elif when.tzinfo or "TZID" in written.params:
            return self.moment(written)
        return when.replace(tzinfo=zone).astimezone(UTC)

    def _place(self, named: str) -> str:
        """Return the zone by its name, by that of Windows, or else one whose clocks are the same."""
        # Some write /example.org/Europe/Berlin, to be unique in the world.
        parts = named.strip("/").split("/")
        for number in range(len(parts)):
            if zone_named(known := "/".join(parts[number:])):
                return known
        if named in WINDOWS_TO_OLSON:
            return WINDOWS_TO_OLSON[named]
        described = self._described.get(named)
        wanted = _offsets(described.to_tz(lookup_tzid=False)) if described else None
        places = (self._own, *names_to_choose()) if wanted else ()
        same = next((place for place in places if _offsets(ZoneInfo(place)) == wanted), None)
        if same is None:
            _refuse(f"Nobody knows the time zone {named!r:.80}. They are called Europe/Berlin.")
        return same


def _offsets(clocks: tzinfo) -> list[timedelta | None]:
    """Return how far the clocks are from UTC in each week of a year: that tells one place from another."""
    noon = timezone.now().replace(hour=12, minute=0, second=0, microsecond=0, tzinfo=clocks)
    return [(noon + timedelta(weeks=week)).utcoffset() for week in range(_WEEKS_COMPARED)]


def _read_event(
    uid: str, related: Sequence[Any], clocks: _Clocks, skipped: list[SkippedEvent]
) -> ImportedEvent:
    series: Any = next((component for component in related if "recurrence-id" not in component), {})
    moved = [component["recurrence-id"] for component in related if "recurrence-id" in component]
    event = ImportedEvent(uid, is_complete=bool(series))
    for component in related:
        name = _title(component) or _title(series) or "Untitled event"
        starts = clocks.moment(component["dtstart"]) if "dtstart" in component else None
        if any(str(part.get("status", "")).upper() == "CANCELLED" for part in (component, series)):
            skipped.append(SkippedEvent(name, starts, "The event is cancelled."))
        elif problem := _problem(component, clocks):
            skipped.append(SkippedEvent(name, starts, problem))
            event.is_complete = False  # a broken revision must not remove a freeze
        else:
            reason = str(component.get("description") or series.get("description", "")).strip()
            times = list(_future_times(component, name, clocks, moved))
            event.freezes += [
                {"name": name, "reason": reason[:2000] or name, **run} for run in times
            ]
            if not times:
                skipped.append(SkippedEvent(name, starts, "The event has no date in the future."))
    return event


def _problem(component: Any, clocks: _Clocks) -> str:
    if "dtstart" not in component:
        return "The event has no start."
    first = _first_time(component, clocks)
    if first.ends is None or first.ends <= first.starts:
        return "The event has no duration, or ends before it starts."
    return ""


def _future_times(
    event: Any, name: str, clocks: _Clocks, moved: Sequence[Any]
) -> Iterator[dict[str, Any]]:
    if "rdate" in event:
        _refuse(f"{name}: days that are listed one by one (RDATE) need an event each.")
    first, zone = _first_time(event, clocks), clocks.zone_of(event["dtstart"])
    times = [(first, "")]
    if "rrule" in event and "recurrence-id" not in event:
        left_out = {clocks.occurrence(day, event["dtstart"]) for day in (*_excluded(event), *moved)}
        try:
            rule = checked_rule(_rule(event, clocks), first.starts, zone)
        except InvalidInput as error:
            _refuse(f"{name}: {error.sentence}")
        times = list(runs(rule, zone, first, left_out))
    for span, again in times:
        ends = span.ends or span.starts
        over = end_of(again, zone, span.starts, ends) if again else ends
        if over is None or over > timezone.now():
            yield {
                "starts_at": span.starts,
                "ends_at": ends,
                "recurrence": again,
                "time_zone": zone,
            }


def _rule(event: Any, clocks: _Clocks) -> str:
    """Return the RRULE; that of an all-day series ends with a day, wherever it is imported."""
    parts = parts_of(event["rrule"].to_ical().decode())
    if parts.get("UNTIL", "").endswith("Z") and not isinstance(event["dtstart"].dt, datetime):
        with suppress(OverflowError):
            if day := clocks.day(datetime.fromisoformat(parts["UNTIL"])):
                parts["UNTIL"] = f"{day:%Y%m%d}"
    return ";".join(f"{name}={value}" for name, value in parts.items())


def _refuse_unreadable(event: Any) -> None:
    name = _title(event) or "Untitled event"
    timing = ("dtstart", "dtend", "duration", "rrule", "recurrence-id")
    for broken, _ in event.errors:
        if str(broken).lower() in {*timing, "exdate"}:
            _refuse(f"{name}: {broken} has an invalid value. Correct it and import the file again.")
    for once in timing:
        if isinstance(event.get(once), list):
            _refuse(f"{name}: {once.upper()} stands there more than once; make an event of each.")
    if "recurrence-id" in event and "RANGE" in event["recurrence-id"].params:
        _refuse(f"{name}: RANGE=THISANDFUTURE is not supported. Split the series into two events.")


def _first_time(event: Any, clocks: _Clocks) -> Span:
    start = event["dtstart"]
    starts = clocks.moment(start)
    # Days are counted on the wall clock: one of them has 23 hours, and one 25.
    local = starts.astimezone(ZoneInfo(clocks.zone_of(start)))
    ends = starts
    if "dtend" in event:
        ends = clocks.moment(event["dtend"])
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


def _refuse(sentence: str) -> NoReturn:
    raise InvalidInput.of("file", sentence)
