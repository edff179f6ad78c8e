"""Freezes out of a calendar that another program wrote: iCalendar, RFC 5545, by the library of that name.

Programs differ in what they write. Outlook calls time zones as Windows does, or as somebody typed them, and
old versions write the characters of Windows. Google Calendar and Apple's leave days out of a series and move
others.
"""

import codecs
import re
from collections import defaultdict
from collections.abc import Iterator
from datetime import UTC, datetime, time, timedelta, tzinfo
from typing import Any, Final, NoReturn
from zoneinfo import ZoneInfo

from django.utils import timezone
from icalendar import Calendar, Timezone
from icalendar.timezone.windows_to_olson import WINDOWS_TO_OLSON

from catalog.errors import InvalidInput
from catalog.zones import names_to_choose, zone_named
from releases.calendar.recurrence import Span, checked_rule, end_of, runs

LARGEST: Final = 1_000_000
"""Bytes of a calendar that is imported."""
MOST_FREEZES: Final = 500

_FOLD: Final = re.compile(rb"\r?\n[ \t]")
_WEEKS_COMPARED: Final = 53


def freezes_in(content: bytes, *, zone: str) -> list[dict[str, Any]]:
    """Return what each event of a calendar says, as ``set_period`` takes it; what is over is left out.

    An event that leaves days out comes as several freezes, one for each run between them.

    Args:
        zone: whose midnight a whole day begins at, and whose times those are that name no zone.

    Raises:
        InvalidInput: it is no calendar, too large, or says what no freeze can.
    """
    if len(content) > LARGEST:
        _refuse(f"A calendar has at most {LARGEST:,} bytes.")
    try:
        calendar = Calendar.from_ical(_text(content))
        events = calendar.walk("VEVENT")
    except (ValueError, KeyError, IndexError, TypeError) as error:
        raise InvalidInput.of("file", "This is no iCalendar file.") from error
    if not events:
        _refuse("There is no event in this calendar.")
    clocks = _Clocks(calendar, zone)
    moved = defaultdict(set)
    for event in events:
        if "recurrence-id" in event:
            moved[event.get("uid")].add(clocks.moment(event["recurrence-id"]))
    found = [
        freeze
        for event in events
        if str(event.get("status", "")).upper() != "CANCELLED"
        for freeze in _freezes_of(event, clocks, moved)
    ]
    if len(found) > MOST_FREEZES:
        _refuse(f"That would be {len(found)} freezes; at most {MOST_FREEZES} are taken at once.")
    return found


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


def _freezes_of(
    event: Any, clocks: _Clocks, moved: dict[Any, set[datetime]]
) -> Iterator[dict[str, Any]]:
    name = str(event.get("summary", "")).strip()[:100]
    if not name or "dtstart" not in event:
        _refuse("An event without a summary or a start is no freeze.")
    _refuse_what_needs_several(event, name)
    first, zone = _first_time(event, clocks), clocks.zone_of(event["dtstart"])
    if first.ends is None or first.ends <= first.starts:
        return  # a reminder: it lasts no time
    times = [(first, "")]
    if "rrule" in event:
        left_out = _left_out(event, clocks) | moved[event.get("uid")]
        try:
            rule = checked_rule(event["rrule"].to_ical().decode(), first.starts, zone)
        except InvalidInput as error:
            _refuse(f"{name}: {error.sentence}")
        times = list(runs(rule, zone, first, left_out))
    for span, again in times:
        ends = span.ends or span.starts
        over = end_of(again, zone, span.starts, ends) if again else ends
        if over is None or over > timezone.now():
            yield {
                "name": name,
                "reason": str(event.get("description", "")).strip()[:2000] or name,
                "starts_at": span.starts,
                "ends_at": ends,
                "recurrence": again,
                "time_zone": zone,
            }


def _refuse_what_needs_several(event: Any, name: str) -> None:
    if "rdate" in event:
        _refuse(f"{name}: days that are listed one by one (RDATE) need an event each.")
    for once in ("dtstart", "dtend", "duration", "rrule"):
        if isinstance(event.get(once), list):
            _refuse(f"{name}: {once.upper()} stands there more than once; make an event of each.")


def _first_time(event: Any, clocks: _Clocks) -> Span:
    starts = clocks.moment(event["dtstart"])
    if "dtend" in event:
        return Span(starts, clocks.moment(event["dtend"]))
    if "duration" in event:
        return Span(starts, starts + event.decoded("duration"))
    is_whole_day = not isinstance(event["dtstart"].dt, datetime)
    return Span(starts, starts + timedelta(days=1) if is_whole_day else starts)


def _left_out(event: Any, clocks: _Clocks) -> set[datetime]:
    excluded = event.get("exdate", [])
    lists = excluded if isinstance(excluded, list) else [excluded]
    return {clocks.moment(each) for days in lists for each in days.dts}


def _refuse(sentence: str) -> NoReturn:
    raise InvalidInput.of("file", sentence)
