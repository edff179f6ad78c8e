"""Calendars as Outlook, Google Calendar and Apple's write them, and what becomes of each event."""

from datetime import UTC, datetime
from pathlib import Path

import pytest

from catalog.errors import InvalidInput
from releases.calendar.ical_import import parse_freezes
from releases.recurrence.rules import Span, get_series

NOW = datetime(2026, 12, 23, tzinfo=UTC)
THEN = datetime(2027, 7, 1, tzinfo=UTC)
WINDOWS = b"W. Europe Standard Time"


@pytest.fixture(autouse=True)
def _today(monkeypatch):
    monkeypatch.setattr("django.utils.timezone.now", lambda: NOW)


def written_by(program):
    return (Path(__file__).parent / "calendars" / f"{program}.ics").read_bytes()


def starts_of(name, content):
    """Return when freezes of that name begin in the next half year, in UTC."""
    times = []
    for each in parse_freezes(content, zone="UTC"):
        if each["name"] != name:
            continue
        starts, ends, rule = each["starts_at"], each["ends_at"], each["recurrence"]
        spans = [Span(starts, ends)]
        if rule:
            spans = get_series(rule, each["time_zone"], starts, ends).between(starts, THEN)
        times += [f"{span.starts:%m-%d %H:%M}" for span in spans]
    return sorted(times)


def test_days_that_a_series_leaves_out_or_moves_are_not_frozen():
    google = written_by("google")
    assert starts_of("Weekend", google)[:5] == [
        "01-08 15:00", "01-15 15:00", "01-29 15:00", "02-12 15:00", "02-19 15:00",
    ]  # fmt: skip
    assert starts_of("Weekend (early)", google) == ["02-05 11:00"]


def test_a_series_that_counts_ends_on_the_same_day_without_some_of_them():
    days = (15, 17, 19, 21, 22, 23, 24)
    assert starts_of("Quarter end", written_by("apple")) == [f"01-{day} 22:00" for day in days]


def test_what_was_called_off_or_is_over_is_left_out():
    google = (
        written_by("google").replace(b"20270401", b"20260401").replace(b"20270403", b"20260403")
    )
    names = {each["name"] for each in parse_freezes(google, zone="UTC")}
    assert names == {"Weekend", "Weekend (early)"}
    past = written_by("apple").replace(b"2027011", b"2025011").replace(b"20270120", b"20250120")
    assert starts_of("Quarter end", past) == []


@pytest.mark.parametrize(
    "named", [WINDOWS, b"Customized Time Zone", b"(UTC+01:00) Bern", b"/x.org/Europe/Rome"]
)
def test_a_time_zone_is_known_by_its_name_in_windows_or_by_its_clocks(named):
    monthly = starts_of("Monatslauf", written_by("outlook").replace(WINDOWS, named))
    assert monthly == [f"{day} 17:00" for day in ("02-01", "03-01")] + [
        f"{day} 16:00" for day in ("04-05", "05-03", "06-07")
    ]


def test_two_calendars_may_mean_two_time_zones_by_one_name():
    named = written_by("outlook").replace(WINDOWS, b"Ours")
    india = named.replace(b"+0100", b"+0530").replace(b"+0200", b"+0530")
    assert [starts_of("Monatslauf", each)[0] for each in (named, india)] == [
        "02-01 17:00",
        "02-01 12:30",
    ]


def test_a_time_zone_that_nobody_knows_is_refused_by_its_name():
    nameless = written_by("outlook").replace(b"TZID:" + WINDOWS, b"TZID:Other")
    with pytest.raises(InvalidInput, match="'Ours'"):
        parse_freezes(nameless.replace(WINDOWS, b"Ours"), zone="UTC")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "cp1252", "utf-16"])
def test_names_are_read_in_the_characters_that_programs_write(encoding):
    told = written_by("outlook").decode().encode(encoding)
    assert parse_freezes(told, zone="UTC")[1]["name"] == "Heilige Drei Könige"


def test_a_line_may_be_folded_in_the_middle_of_a_character():
    folded = written_by("outlook").replace("ß".encode(), b"\xc3\r\n \x9f")
    assert "Jahresabschluß" in parse_freezes(folded, zone="UTC")[0]["name"]


@pytest.mark.parametrize(
    ("more", "named"),
    [
        (b"RDATE;VALUE=DATE:20270301", "RDATE"),
        (b"RRULE:FREQ=YEARLY", "RRULE"),
        (b"DTSTART:20270301T100000Z", "DTSTART"),
    ],
)
def test_times_that_one_freeze_cannot_have_are_refused_with_the_name_of_their_event(more, named):
    several = written_by("apple").replace(b"END:VEVENT", more + b"\r\nEND:VEVENT")
    with pytest.raises(InvalidInput, match=rf"Quarter end: .*{named}"):
        parse_freezes(several, zone="UTC")


def test_a_rule_that_no_freeze_has_is_refused_with_the_name_of_its_event():
    hourly = written_by("apple").replace(b"FREQ=DAILY", b"FREQ=HOURLY")
    with pytest.raises(InvalidInput, match=r"Quarter end: Say how often"):
        parse_freezes(hourly, zone="UTC")
