"""Importing freezes from iCalendar files exported by Outlook, Google Calendar and Apple Calendar."""

from datetime import UTC, datetime
from pathlib import Path

import pytest

from catalog.errors import InvalidInput
from releases.calendar import ical_import
from releases.recurrence.rules import TimeSpan, get_series

NOW = datetime(2026, 12, 23, tzinfo=UTC)
HORIZON = datetime(2027, 7, 1, tzinfo=UTC)
WINDOWS = b"W. Europe Standard Time"


@pytest.fixture(autouse=True)
def _today(monkeypatch):
    monkeypatch.setattr("django.utils.timezone.now", lambda: NOW)


def parse_freezes(content, zone):
    return ical_import.read_calendar(content, zone=zone).freezes


def read_calendar(program):
    return (Path(__file__).parent / "calendars" / f"{program}.ics").read_bytes()


def starts_of(name, content):
    """Return the UTC start times of the named freezes in the next six months."""
    times = []
    for freeze in parse_freezes(content, zone="UTC"):
        if freeze["name"] != name:
            continue
        starts, ends, rule = freeze["starts_at"], freeze["ends_at"], freeze["recurrence"]
        spans = [TimeSpan(starts, ends)]
        if rule:
            spans = get_series(rule, freeze["time_zone"], starts, ends).between(starts, HORIZON)
        times += [f"{span.starts:%m-%d %H:%M}" for span in spans]
    return sorted(times)


def test_excluded_and_moved_occurrences_are_respected():
    google = read_calendar("google")
    assert starts_of("Weekend", google)[:5] == [
        "01-08 15:00", "01-15 15:00", "01-29 15:00", "02-12 15:00", "02-19 15:00",
    ]  # fmt: skip
    assert starts_of("Weekend (early)", google) == ["02-05 11:00"]


def test_excluded_dates_do_not_extend_series_with_count():
    days = (15, 17, 19, 21, 22, 23, 24)
    assert starts_of("Quarter end", read_calendar("apple")) == [f"01-{day} 22:00" for day in days]


def test_canceled_and_past_events_are_skipped():
    google = (
        read_calendar("google").replace(b"20270401", b"20260401").replace(b"20270403", b"20260403")
    )
    names = {freeze["name"] for freeze in parse_freezes(google, zone="UTC")}
    assert names == {"Weekend", "Weekend (early)"}
    past = read_calendar("apple").replace(b"2027011", b"2025011").replace(b"20270120", b"20250120")
    assert starts_of("Quarter end", past) == []


@pytest.mark.parametrize(
    "named", [WINDOWS, b"Customized Time Zone", b"(UTC+01:00) Bern", b"/x.org/Europe/Rome"]
)
def test_time_zone_is_resolved_by_windows_name_or_offsets(named):
    monthly = starts_of("Monatslauf", read_calendar("outlook").replace(WINDOWS, named))
    assert monthly == [f"{day} 17:00" for day in ("02-01", "03-01")] + [
        f"{day} 16:00" for day in ("04-05", "05-03", "06-07")
    ]


def test_custom_time_zone_name_is_not_shared_between_calendars():
    named = read_calendar("outlook").replace(WINDOWS, b"Ours")
    india = named.replace(b"+0100", b"+0530").replace(b"+0200", b"+0530")
    assert [starts_of("Monatslauf", content)[0] for content in (named, india)] == [
        "02-01 17:00",
        "02-01 12:30",
    ]


def test_unknown_time_zone_is_rejected():
    nameless = read_calendar("outlook").replace(b"TZID:" + WINDOWS, b"TZID:Other")
    with pytest.raises(InvalidInput, match="'Ours'"):
        parse_freezes(nameless.replace(WINDOWS, b"Ours"), zone="UTC")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "cp1252", "utf-16"])
def test_common_encodings_are_decoded(encoding):
    content = read_calendar("outlook").decode().encode(encoding)
    assert parse_freezes(content, zone="UTC")[1]["name"] == "Heilige Drei Könige"


def test_line_can_be_folded_inside_multibyte_character():
    folded = read_calendar("outlook").replace("ß".encode(), b"\xc3\r\n \x9f")
    assert "Jahresabschluß" in parse_freezes(folded, zone="UTC")[0]["name"]


@pytest.mark.parametrize(
    ("extra_line", "named"),
    [
        (b"RDATE;VALUE=DATE:20270301", "RDATE"),
        (b"RRULE:FREQ=YEARLY", "RRULE"),
        (b"DTSTART:20270301T100000Z", "DTSTART"),
    ],
)
def test_unsupported_dates_are_rejected_with_event_name(extra_line, named):
    several = read_calendar("apple").replace(b"END:VEVENT", extra_line + b"\r\nEND:VEVENT")
    with pytest.raises(InvalidInput, match=rf"Quarter end: .*{named}"):
        parse_freezes(several, zone="UTC")


def test_unsupported_recurrence_is_rejected_with_event_name():
    hourly = read_calendar("apple").replace(b"FREQ=DAILY", b"FREQ=HOURLY")
    with pytest.raises(InvalidInput, match=r"Quarter end: The rule must contain FREQ="):
        parse_freezes(hourly, zone="UTC")
