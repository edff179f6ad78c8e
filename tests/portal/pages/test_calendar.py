"""Calendar pages: creating, viewing, overriding, importing and removing restrictions."""

import html
import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.urls import reverse
from django.utils import timezone

from audit.models import Event
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.remove_period import remove_calendar_period
from releases.models import Period
from releases.views.calendar_days import MAX_PERIODS_PER_DAY
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.core

REASON = "The books are closed."
HOLIDAYS = b"""BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//Example//Holidays//EN
BEGIN:VEVENT
UID:1@example.com
DTSTAMP:20261201T000000Z
SUMMARY:Labour Day
DTSTART;VALUE=DATE:20270501
RRULE:FREQ=YEARLY
END:VEVENT
END:VCALENDAR
"""


def page_text(response):
    return " ".join(html.unescape(response.content.decode()).split())


@cached_fixture
def frozen(world):
    ends_at = timezone.now() + timedelta(hours=4)
    details = {"name": "Year end", "reason": REASON, "projects": [world.project]}
    return create_calendar_period("freeze", **details, ends_at=ends_at, by=world.priya)


def test_new_freeze_appears_in_every_calendar_view(world, as_):
    client = as_("priya")
    data = {
        "name": "Year end",
        "reason": REASON,
        "projects": [world.project.pk],
        "under_way": "finish",
    }
    response = client.post(reverse("releases:new-freeze"), {**data, "time_zone": "UTC"})
    period = Period.objects.get()
    assert response["Location"] == reverse("releases:period", args=[period.pk])
    assert REASON in page_text(client.get(response["Location"]))
    for view in ("month", "week", "day"):
        text = page_text(client.get(f"/calendar/?view={view}"))
        assert "Freeze:</span> <span>Year end" in text
    assert "Year end" not in page_text(as_("olga").get("/calendar/"))


def test_calendar_opens_on_the_coming_weeks_of_production(world, as_):
    tomorrow = timezone.now() + timedelta(days=1)
    link = f"/change-requests/{world.request(not_before=tomorrow).label}/"
    client = as_("priya")
    page = client.get("/calendar/")
    assert [day.is_today for day in page.context["days"]].index(True) < 7
    assert link not in page.text
    for tier in ("all", "", "staging"):
        assert link in client.get("/calendar/", {"tier": tier}).text


def test_overlapping_freezes_keep_their_lanes(world, as_):
    monday = datetime(timezone.now().year + 1, 6, 1, tzinfo=UTC)
    monday -= timedelta(days=monday.weekday())
    for name, first, last in [("A", 0, 2), ("B", 1, 8), ("C", 3, 4)]:
        times = {"starts_at": monday + timedelta(first), "ends_at": monday + timedelta(last)}
        details = {"name": name, "reason": REASON, "projects": [world.project]}
        create_calendar_period("freeze", **details, **times, by=world.priya)
    days = as_("priya").get("/calendar/", {"view": "upcoming", "on": monday.date()}).context["days"]
    lanes = [
        " ".join(
            "-" * entry.joins_previous + entry.period.name if entry else "_" for entry in day.lanes
        )
        for day in days[:9]
    ]
    assert lanes == ["A", "-A B", "_ -B", "C -B", "_ -B", "_ -B", "_ -B", "B", ""]


def test_day_with_many_freezes_shows_the_hidden_count(world, as_):
    for number in range(MAX_PERIODS_PER_DAY["month"] + 2):
        details = {"name": f"No. {number}", "reason": REASON, "projects": [world.project]}
        create_calendar_period("freeze", **details, by=world.priya)
    assert "+2 more" in page_text(as_("priya").get("/calendar/"))


def test_month_view_merges_two_occurrences_on_one_day(world, as_):
    midnight = timezone.now().replace(hour=0, minute=0, second=0, microsecond=0)
    times = {"starts_at": midnight + timedelta(hours=7), "ends_at": midnight + timedelta(hours=27)}
    details = {
        "name": "Days",
        "reason": REASON,
        "projects": [world.project],
        "recurrence": "FREQ=DAILY",
    }
    create_calendar_period("window", **details, **times, by=world.priya)
    text = re.sub(r"<[^>]*>", "", page_text(as_("priya").get("/calendar/")))
    assert "Days until 03:00 UTC and from 07:00 UTC" in text


def test_request_waiting_for_a_new_window_is_listed_on_the_last_window(world, as_):
    now = timezone.now()
    details = {"name": "Nights", "reason": REASON, "projects": [world.project]}
    times = {"starts_at": now + timedelta(hours=1), "ends_at": now + timedelta(hours=2)}
    window = create_calendar_period("window", **details, **times, by=world.priya)
    request = world.request(not_before=now + timedelta(hours=3))
    world.approve(request, "tom", "sofia")
    page = page_text(as_("priya").get(reverse("releases:period", args=[window.pk])))
    assert reverse("portal:change-request", args=[request.number]) in page


def test_invalid_recurrence_shows_a_field_error(world, as_):
    data = {"name": "Y", "reason": REASON, "projects": [world.project.pk], "under_way": "finish"}
    page, rule = reverse("releases:new-freeze"), {"repeats": "rule", "recurrence": "FREQ=HOURLY"}
    later = {"ends_at": f"{timezone.now() + timedelta(hours=1):%Y-%m-%dT%H:%M}"}
    response = as_("priya").post(page, {**data, **rule, **later, "time_zone": "UTC"})
    assert response.status_code == 422
    assert "The rule must contain FREQ=DAILY" in page_text(response)
    without_rule = as_("priya").post(page, {**data, "repeats": "rule", **later, "time_zone": "UTC"})
    assert "Enter a recurrence rule." in page_text(without_rule)


def test_freeze_is_shown_on_project_environment_and_request_pages(world, frozen, as_):
    client, slug = as_("tom"), world.project.slug
    request = world.approve(world.request(), "tom", "sofia")
    for page in (
        reverse("portal:project", args=[slug]),
        reverse("deployments:environment", args=[slug, "staging"]),
        reverse("portal:change-request", args=[world.request().number]),
        reverse("portal:change-request", args=[request.number]),
    ):
        assert "The freeze Year end blocks staging until" in page_text(client.get(page)), page
    assert "Override freeze" not in page_text(client.get(page))


def test_new_request_form_warns_about_a_freeze(world, frozen, as_):
    page = reverse("releases:new-change-request", args=[world.project.slug])
    assert "The freeze Year end blocks staging until" in page_text(as_("priya").get(page))


def test_override_is_shown_with_its_reason(world, frozen, as_):
    request = world.approve(world.request(), "tom", "sofia")
    page = reverse("portal:change-request", args=[request.number])
    assert "Override freeze" in page_text(as_("priya").get(page))
    url, data = reverse("portal:override", args=[request.number]), {"reason": "Nobody can pay."}
    assert as_("priya").post(url, data).status_code == 409
    as_("priya").post(url, data | {"reviewed": json.dumps(request.held_by)})
    text = page_text(as_("tom").get(page))
    assert "Restriction overridden by Priya" in text
    assert "Nobody can pay." in text
    assert "Nobody can pay." in page_text(as_("sofia").get("/"))
    assert "Nobody can pay." not in page_text(as_("vera").get("/"))
    request.refresh_from_db()
    assert request.state == "queued"


def test_environment_can_be_locked_and_unlocked(world, as_):
    client, url_args = as_("priya"), [world.project.slug, "staging"]
    page = reverse("deployments:environment", args=url_args)
    client.post(reverse("deployments:lock", args=url_args), {"reason": "I look at it."})
    assert "Locked by Priya" in page_text(client.get(page))
    client.post(reverse("deployments:unlock", args=url_args))
    assert "Locked by" not in page_text(client.get(page))


def test_editing_or_removing_a_freeze_requires_permission(world, frozen, as_):
    page = reverse("releases:period", args=[frozen.pk])
    assert as_("tom").get(reverse("releases:change-period", args=[frozen.pk])).status_code == 403
    assert (
        as_("tom")
        .post(reverse("releases:lift-period", args=[frozen.pk]), {"reason": "x"})
        .status_code
        == 403
    )
    client = as_("priya")
    assert client.get(reverse("releases:change-period", args=[frozen.pk])).status_code == 200
    client.post(reverse("releases:lift-period", args=[frozen.pk]), {"reason": "Done early."})
    assert "Done early." in page_text(client.get(page))


def test_subscription_url_serves_the_calendar_until_revoked(world, frozen, as_, client):
    text = page_text(as_("tom").post(reverse("releases:make-calendar-address")))
    url = text.partition("<code>")[2].partition("</code>")[0].removeprefix("http://testserver")
    client.logout()
    feed = client.get(url)
    assert feed["Content-Type"].startswith("text/calendar")
    assert "SUMMARY:Freeze: Year end" in feed.content.decode()
    as_("tom").post(reverse("releases:revoke-calendar-address"))
    assert client.get(url).status_code == 404


def test_removed_recurring_freeze_ends_in_the_exported_calendar(world, as_):
    now = timezone.now()
    details = {"name": "Nights", "reason": REASON, "projects": [world.project]}
    times = {"starts_at": now - timedelta(days=3), "ends_at": now - timedelta(days=2, hours=23)}
    nights = create_calendar_period(
        "freeze", **details, **times, recurrence="FREQ=DAILY", by=world.priya
    )
    remove_calendar_period(nights, reason="Done.", by=world.priya)
    feed = as_("tom").get("/api/v1/calendar.ics").content.decode()
    assert f"RRULE:FREQ=DAILY;UNTIL={now:%Y%m%d}" in feed


def test_importing_a_calendar_twice_creates_one_freeze(world, as_):
    client, page = as_("priya"), reverse("releases:import-freezes")
    for _ in range(2):
        file = SimpleUploadedFile("holidays.ics", HOLIDAYS)
        response = client.post(page, {"file": file, "projects": [world.project.pk]}, follow=True)
        assert response.status_code == 200, page_text(response)
    period = Period.objects.get()
    assert (period.name, period.recurrence) == ("Labour Day", "FREQ=YEARLY")
    feed = client.get("/api/v1/calendar.ics").content.decode()
    assert "RRULE:FREQ=YEARLY" in feed
    denied = as_("tom").post(page, {"file": SimpleUploadedFile("holidays.ics", HOLIDAYS)})
    assert denied.status_code == 403


def test_freezes_from_one_import_can_be_removed_together(world, as_):
    client = as_("priya")
    event = HOLIDAYS[HOLIDAYS.index(b"BEGIN:VEVENT") : HOLIDAYS.index(b"END:VCALENDAR")]
    days = [event.replace(b"20270501", b"202705%02d" % day) for day in (6, 17, 27)]
    for content in (HOLIDAYS, HOLIDAYS.replace(event, b"".join(days))):
        file = SimpleUploadedFile("holidays.ics", content)
        data = {"file": file, "projects": [world.project.pk]}
        client.post(reverse("releases:import-freezes"), data)
    unrelated, first, *others = Period.objects.order_by("pk")
    assert "from the same import" not in page_text(client.get(f"/calendar/{unrelated.pk}/"))
    assert "Also remove the 2 other freezes from the same import" in page_text(
        client.get(f"/calendar/{first.pk}/")
    )
    data = {"reason": "We are open on these days.", "together": "on"}
    response = client.post(f"/calendar/{first.pk}/lift/", data, follow=True)
    assert "Imported freezes removed." in page_text(response)
    assert list(Period.objects.active()) == [unrelated]
    for period in (first, *others):
        assert (
            Event.objects.filter(stream=period.audit_stream, type="releases.period_lifted").count()
            == 1
        )


def test_import_rejects_a_file_that_is_not_icalendar(world, as_):
    file = SimpleUploadedFile("holidays.ics", b"hello")
    data = {"file": file, "projects": [world.project.pk]}
    response = as_("priya").post(reverse("releases:import-freezes"), data)
    assert response.status_code == 422


def test_import_page_lists_skipped_events(world, as_):
    file = SimpleUploadedFile(
        "holidays.ics", HOLIDAYS.replace(b"RRULE", b"STATUS:CANCELLED\nRRULE")
    )
    fields = {"file": file, "projects": [world.project.pk]}
    response = as_("priya").post(reverse("releases:import-freezes"), fields)
    assert "Skipped: The event is canceled." in page_text(response)


def test_freeze_forms_exempt_rollbacks_by_default(world, as_):
    for name in ("releases:new-freeze", "releases:import-freezes"):
        assert as_("priya").get(reverse(name)).context["form"]["allows"].value() == ["rollback"]


@pytest.mark.parametrize(
    ("kind", "hours", "recurrence", "bars", "label"),
    [
        ("freeze", 72, "", "4", "until"),
        ("freeze", 8 * 24, "", "72", "until"),
        ("window", 8, "FREQ=DAILY", "7777", "(daily through Sun)"),
        ("window", 20, "FREQ=DAILY", "6777", "(daily through Sun)"),
        ("freeze", 8, "FREQ=WEEKLY;BYDAY=MO,TU,WE,FR", "3333", "(daily through Wed)"),
    ],
)
def test_consecutive_days_form_one_bar_per_week(world, as_, kind, hours, recurrence, bars, label):
    today = timezone.now().replace(hour=9, minute=0, second=0, microsecond=0)
    monday = today + timedelta(days=7 - today.weekday())
    create_calendar_period(
        kind,
        name="Audit",
        reason=REASON,
        projects=[world.project],
        starts_at=monday,
        ends_at=monday + timedelta(hours=hours),
        recurrence=recurrence,
        time_zone="UTC",
        by=world.priya,
    )
    text = page_text(as_("priya").get(f"/calendar/?view=upcoming&on={monday.date()}"))
    found = re.findall(r'data-days="(\d)"(.*?)</a>', text)
    assert "".join(days for days, _ in found) == bars
    assert all(label in content for _, content in found)


def test_unapproved_request_names_a_restriction_without_an_end(world, as_):
    lock_environment(world.staging, reason="Database repair.", by=world.omar)
    page = as_("priya").get(f"/change-requests/{world.request().label}/").text
    assert "Deployment will be delayed after approval" in page
    assert "is locked" in page
