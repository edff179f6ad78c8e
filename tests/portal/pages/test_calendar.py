"""The calendar's pages: a release manager freezes, looks, lets one through and lifts it again."""

import html
import re
from datetime import timedelta

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.urls import reverse
from django.utils import timezone

from audit.models import Event
from releases.actions.create_period import create_period
from releases.actions.remove_period import remove_period
from releases.models import Period
from releases.views.calendar import MAX_PERIODS_PER_DAY

WHY = "The books are closed."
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


def said(answer):
    return " ".join(html.unescape(answer.content.decode()).split())


@pytest.fixture
def frozen(world):
    ends_at = timezone.now() + timedelta(hours=4)
    about = {"name": "Year end", "reason": WHY, "projects": [world.project]}
    return create_period("freeze", **about, ends_at=ends_at, by=world.priya)


def test_a_freeze_is_set_on_its_page_and_stands_in_every_view(world, as_):
    client = as_("priya")
    typed = {
        "name": "Year end",
        "reason": WHY,
        "projects": [world.project.pk],
        "under_way": "finish",
    }
    answer = client.post(reverse("releases:new-freeze"), {**typed, "time_zone": "UTC"})
    period = Period.objects.get()
    assert answer["Location"] == reverse("releases:period", args=[period.pk])
    assert WHY in said(client.get(answer["Location"]))
    for view in ("month", "week", "day"):
        shown = said(client.get(f"/calendar/?view={view}"))
        assert "Freeze:</span> <span>Year end" in shown
    assert "Year end" not in said(as_("olga").get("/calendar/"))


def test_a_day_with_many_freezes_shows_some_and_says_how_many_more(world, as_):
    for number in range(MAX_PERIODS_PER_DAY["month"] + 2):
        about = {"name": f"No. {number}", "reason": WHY, "projects": [world.project]}
        create_period("freeze", **about, by=world.priya)
    assert "and 2 more" in said(as_("priya").get("/calendar/"))


def test_a_month_has_one_line_with_all_hours_of_what_holds_twice_on_a_day(world, as_):
    midnight = timezone.now().replace(hour=0, minute=0, second=0, microsecond=0)
    times = {"starts_at": midnight + timedelta(hours=7), "ends_at": midnight + timedelta(hours=27)}
    about = {"name": "Days", "reason": WHY, "projects": [world.project], "recurrence": "FREQ=DAILY"}
    create_period("window", **about, **times, by=world.priya)
    shown = re.sub(r"<[^>]*>", "", said(as_("priya").get("/calendar/")))
    assert "Days until 03:00 UTC and from 07:00 UTC" in shown


def test_what_waits_for_a_new_window_stands_on_the_page_of_the_last_one(world, as_):
    now = timezone.now()
    about = {"name": "Nights", "reason": WHY, "projects": [world.project]}
    times = {"starts_at": now + timedelta(hours=1), "ends_at": now + timedelta(hours=2)}
    window = create_period("window", **about, **times, by=world.priya)
    request = world.request(not_before=now + timedelta(hours=3))
    world.signed(request, "tom", "sofia")
    page = said(as_("priya").get(reverse("releases:period", args=[window.pk])))
    assert reverse("portal:change-request", args=[request.number]) in page


def test_what_the_action_refuses_stands_at_its_field(world, as_):
    typed = {"name": "Y", "reason": WHY, "projects": [world.project.pk], "under_way": "finish"}
    page, rule = reverse("releases:new-freeze"), {"repeats": "rule", "recurrence": "FREQ=HOURLY"}
    later = {"ends_at": f"{timezone.now() + timedelta(hours=1):%Y-%m-%dT%H:%M}"}
    answer = as_("priya").post(page, {**typed, **rule, **later, "time_zone": "UTC"})
    assert answer.status_code == 422
    assert "Say how often" in said(answer)
    half = as_("priya").post(page, {**typed, "repeats": "rule", **later, "time_zone": "UTC"})
    assert "Give the rule by which it repeats" in said(half)


def test_whoever_wants_to_deploy_there_reads_why_not(world, frozen, as_):
    client, slug = as_("tom"), world.project.slug
    request = world.signed(world.request(), "tom", "sofia")
    for page in (
        reverse("portal:project", args=[slug]),
        reverse("deployments:environment", args=[slug, "staging"]),
        reverse("portal:change-request", args=[world.request().number]),
        reverse("portal:change-request", args=[request.number]),
    ):
        assert "The freeze Year end holds staging until" in said(client.get(page)), page
    assert "Let it through" not in said(client.get(page))


def test_whoever_asks_for_a_change_reads_before_that_it_will_wait(world, frozen, as_):
    page = reverse("releases:new-change-request", args=[world.project.slug])
    assert "The freeze Year end holds staging until" in said(as_("priya").get(page))


def test_an_override_is_shown_to_everybody_with_its_reason(world, frozen, as_):
    request = world.signed(world.request(), "tom", "sofia")
    page = reverse("portal:change-request", args=[request.number])
    assert "Let it through" in said(as_("priya").get(page))
    as_("priya").post(
        reverse("portal:override", args=[request.number]), {"reason": "Nobody can pay."}
    )
    shown = said(as_("tom").get(page))
    assert "Let through by Priya" in shown
    assert "Nobody can pay." in shown
    assert "Nobody can pay." in said(as_("sofia").get("/"))
    assert "Nobody can pay." not in said(as_("vera").get("/"))
    request.refresh_from_db()
    assert request.state == "queued"


def test_an_environment_is_locked_and_unlocked_on_its_page(world, as_):
    client, at = as_("priya"), [world.project.slug, "staging"]
    page = reverse("deployments:environment", args=at)
    client.post(reverse("deployments:lock", args=at), {"reason": "I look at it."})
    assert "Locked by Priya" in said(client.get(page))
    client.post(reverse("deployments:unlock", args=at))
    assert "Locked by" not in said(client.get(page))


def test_a_freeze_is_changed_and_lifted_by_those_who_may(world, frozen, as_):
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
    assert "Done early." in said(client.get(page))


def test_a_personal_address_shows_what_its_person_may_see_until_it_is_revoked(
    world, frozen, as_, client
):
    shown = said(as_("tom").post(reverse("releases:make-calendar-address")))
    address = shown.partition("<code>")[2].partition("</code>")[0].removeprefix("http://testserver")
    client.logout()
    told = client.get(address)
    assert told["Content-Type"].startswith("text/calendar")
    assert "SUMMARY:Freeze: Year end" in told.content.decode()
    as_("tom").post(reverse("releases:revoke-calendar-address"))
    assert client.get(address).status_code == 404


def test_a_series_that_was_lifted_ends_in_other_calendars_too(world, as_):
    now = timezone.now()
    about = {"name": "Nights", "reason": WHY, "projects": [world.project]}
    times = {"starts_at": now - timedelta(days=3), "ends_at": now - timedelta(days=2, hours=23)}
    nights = create_period("freeze", **about, **times, recurrence="FREQ=DAILY", by=world.priya)
    remove_period(nights, reason="Done.", by=world.priya)
    told = as_("tom").get("/api/v1/calendar.ics").content.decode()
    assert f"RRULE:FREQ=DAILY;UNTIL={now:%Y%m%d}" in told


def test_freezes_are_taken_from_another_calendar_once(world, as_):
    client, page = as_("priya"), reverse("releases:import-freezes")
    for _ in range(2):
        file = SimpleUploadedFile("holidays.ics", HOLIDAYS)
        answer = client.post(page, {"file": file, "projects": [world.project.pk]}, follow=True)
        assert answer.status_code == 200, said(answer)
    taken = Period.objects.get()
    assert (taken.name, taken.recurrence) == ("Labour Day", "FREQ=YEARLY")
    told = client.get("/api/v1/calendar.ics").content.decode()
    assert "RRULE:FREQ=YEARLY" in told
    refused = as_("tom").post(page, {"file": SimpleUploadedFile("holidays.ics", HOLIDAYS)})
    assert refused.status_code == 403


def test_what_came_from_one_calendar_is_lifted_together(world, as_):
    client = as_("priya")
    event = HOLIDAYS[HOLIDAYS.index(b"BEGIN:VEVENT") : HOLIDAYS.index(b"END:VCALENDAR")]
    days = [event.replace(b"20270501", b"202705%02d" % day) for day in (6, 17, 27)]
    for content in (HOLIDAYS, HOLIDAYS.replace(event, b"".join(days))):
        file = SimpleUploadedFile("holidays.ics", content)
        wanted = {"file": file, "projects": [world.project.pk]}
        client.post(reverse("releases:import-freezes"), wanted)
    alone, one, *others = Period.objects.order_by("pk")
    assert "from the same calendar" not in said(client.get(f"/calendar/{alone.pk}/"))
    assert "Also the 2 others that came" in said(client.get(f"/calendar/{one.pk}/"))
    why = {"reason": "We are open on these days.", "together": "on"}
    answer = client.post(f"/calendar/{one.pk}/lift/", why, follow=True)
    assert "They are lifted." in said(answer)
    assert list(Period.objects.active()) == [alone]
    for each in (one, *others):
        assert (
            Event.objects.filter(stream=each.audit_stream, type="releases.period_lifted").count()
            == 1
        )


def test_a_file_that_is_no_calendar_is_refused(world, as_):
    file = SimpleUploadedFile("holidays.ics", b"hello")
    wanted = {"file": file, "projects": [world.project.pk]}
    answer = as_("priya").post(reverse("releases:import-freezes"), wanted)
    assert answer.status_code == 422


def test_import_page_lists_skipped_events(world, as_):
    file = SimpleUploadedFile(
        "holidays.ics", HOLIDAYS.replace(b"RRULE", b"STATUS:CANCELLED\nRRULE")
    )
    fields = {"file": file, "projects": [world.project.pk]}
    response = as_("priya").post(reverse("releases:import-freezes"), fields)
    assert "Skipped: The event is cancelled." in said(response)


def test_freeze_forms_exempt_rollbacks_by_default(world, as_):
    for name in ("releases:new-freeze", "releases:import-freezes"):
        assert as_("priya").get(reverse(name)).context["form"]["allows"].value() == ["rollback"]
