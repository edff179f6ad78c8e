"""Importing a calendar matches events by UID and scope, and reports the changes."""

from datetime import UTC, datetime, timedelta

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile

from releases.calendar.agenda import get_occurrences
from releases.models import Period

IMPORT = "/api/v1/freezes/import/"
JANUARY = datetime(2039, 1, 1, tzinfo=UTC)
DAY = "DTSTART;VALUE=DATE:20390110"
BERLIN = "BEGIN:VTIMEZONE TZID:Europe/Berlin END:VTIMEZONE"
DAILY = "DTSTART;TZID=Europe/Berlin:20390110T160000 DURATION:PT2H RRULE:FREQ=DAILY;COUNT=3"


def event(lines, uid="1", title="Audit"):
    return f"BEGIN:VEVENT UID:{uid} {f'SUMMARY:{title}' if title else ''} {lines} END:VEVENT"


def calendar(*parts):
    return "\r\n".join(" ".join(("BEGIN:VCALENDAR", *parts, "END:VCALENDAR")).split())


@pytest.fixture
def send(world):
    def post(*parts, status=200, **fields):
        body = {"calendar": calendar(*parts), "projects": [world.project.slug], **fields}
        response = world.as_("priya").post(IMPORT, body)
        assert response.status_code == status, response.content
        return response.json()

    return post


def counts(result):
    return {name: len(items) for name, items in result.items() if items}


def frozen():
    """Return when each freeze of January starts, as day and UTC hour."""
    return sorted(
        f"{span.starts:%d %H}"
        for period in Period.objects.active()
        for span in get_occurrences(period, JANUARY, JANUARY + timedelta(days=31))
    )


def test_same_file_changes_nothing_and_another_scope_gets_its_own_freeze(world, send):
    assert counts(send(event(DAY))) == {"created": 1}
    assert counts(send(event(DAY))) == {"unchanged": 1}
    assert counts(send(event(DAY), tiers=["production"])) == {"created": 1}
    file = SimpleUploadedFile("audit.ics", calendar(event(DAY)).encode())
    everywhere = world.as_("admin").post(IMPORT, {"file": file}, format="multipart")
    assert counts(everywhere.json()) == {"created": 1}


def test_changed_event_updates_freeze_and_canceled_event_removes_it(send):
    [created] = send(event(DAY))["created"]
    [updated] = send(event("DTSTART;VALUE=DATE:20390112", title="Inventory"))["updated"]
    assert (updated["id"], updated["name"], frozen()) == (created["id"], "Inventory", ["12 00"])
    assert counts(send(event(f"{DAY} STATUS:CANCELLED"))) == {"removed": 1, "skipped": 1}
    assert frozen() == []


def test_new_excluded_date_splits_the_series(send):
    send(event(DAILY))
    assert counts(send(event(f"{DAILY} EXDATE:20390111T150000Z"))) == {"updated": 1, "created": 1}
    assert frozen() == ["10 15", "12 15"]
    assert counts(send(event(DAILY))) == {"updated": 1, "removed": 1}


@pytest.mark.parametrize(
    "later",
    [
        event(DAY, uid="2"),
        event("DTSTART:20390110T100000Z"),
        event("RECURRENCE-ID:20390111T150000Z DTSTART:20390120T100000Z DURATION:PT1H"),
    ],
    ids=["missing", "without-duration", "only-a-moved-date"],
)
def test_partial_file_removes_no_freeze(send, later):
    send(event(DAILY))
    send(later)
    assert {"10 15", "12 15"} <= set(frozen())


def test_freeze_imported_without_its_uid_is_matched_by_name_and_start(send):
    send(event(DAY))
    Period.objects.update(import_uid="")
    assert counts(send(event(DAY))) == {"unchanged": 1}
    assert counts(send(event("DTSTART;VALUE=DATE:20390112"))) == {"updated": 1}


def test_skipped_events_are_listed_with_the_reason(send):
    result = send(
        event("DTSTART;VALUE=DATE:20010101", "1", "Past"),
        event("DTSTART:20390110T100000Z", "2", "Reminder"),
        event("", "3", "Draft"),
    )
    assert [(skipped["name"], skipped["reason"]) for skipped in result["skipped"]] == [
        ("Past", "The event has no date in the future."),
        ("Reminder", "The event has no duration, or ends before it starts."),
        ("Draft", "The event has no start."),
    ]


@pytest.mark.parametrize(
    ("parts", "expected"),
    [
        (["X-WR-TIMEZONE:Asia/Tokyo", event(DAY)], ["09 15"]),
        (["X-WR-TIMEZONE:Asia/Tokyo", event("DTSTART:20390110T120000 DURATION:PT1H")], ["10 03"]),
        ([event(f"{DAY} DTEND;VALUE=DATE:20390110")], ["10 00"]),
        ([BERLIN, event(f"{DAY} RRULE:FREQ=DAILY;UNTIL=20390110T230000Z")], ["10 00", "11 00"]),
        ([event(f"{DAILY} EXDATE;VALUE=DATE:20390111")], ["10 15", "12 15"]),
        ([event(f"{DAILY} EXDATE:20390111T160000")], ["10 15", "12 15"]),
        (
            [event(f"{DAY} RRULE:FREQ=DAILY;COUNT=2 EXDATE;TZID=Europe/Berlin:20390111T000000")],
            ["10 00"],
        ),
        ([event(f"{DAY} SEQUENCE:2"), event("DTSTART;VALUE=DATE:20390120 SEQUENCE:1")], ["10 00"]),
    ],
)
def test_dates_and_time_zones(send, parts, expected):
    send(*parts)
    assert frozen() == expected


def test_moved_date_has_the_title_of_its_series(send):
    moved = event("RECURRENCE-ID:20390111T150000Z DTSTART:20390120T100000Z DURATION:PT1H", title="")
    assert {freeze["name"] for freeze in send(event(DAILY), moved)["created"]} == {"Audit"}
    assert frozen() == ["10 15", "12 15", "20 10"]


@pytest.mark.parametrize("lines", ["DTSTART:soon", f"{DAILY} EXDATE:never"])
def test_invalid_date_rejects_the_file(send, lines):
    assert "Audit" in send(event(DAY, "2", "Fine"), event(lines), status=400)["detail"]
    assert frozen() == []


def test_unknown_time_zone_is_rejected(send):
    assert "time_zone" in send(event(DAY), time_zone="Mars/Olympus", status=400)["errors"]


def test_import_needs_permission_over_the_scope_even_if_nothing_would_be_created(send):
    send(event(f"{DAY} STATUS:CANCELLED"), projects=[], status=403)
