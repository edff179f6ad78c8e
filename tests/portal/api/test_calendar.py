"""Freezes, change windows, locks and the calendar through the REST API."""

from datetime import timedelta

from django.utils import timezone

FREEZES, WINDOWS = "/api/v1/freezes/", "/api/v1/change-windows/"
LOCK, UNLOCK = "environments/staging/lock/", "environments/staging/unlock/"


def soon(**later):
    return f"{timezone.now() + timedelta(**later):%Y-%m-%dT%H:%M:%SZ}"


def freeze(world, **more):
    body = {
        "name": "Year end",
        "reason": "The books are closed.",
        "starts_at": soon(minutes=-1),
        "ends_at": soon(hours=4),
        "projects": [world.project.slug],
        **more,
    }
    return world.as_("priya").post(FREEZES, body)


def test_a_freeze_is_set_read_changed_and_lifted(world):
    made = freeze(world, tiers=["staging"])
    assert made.status_code == 201, made.content
    one = f"{FREEZES}{made.json()['id']}/"
    assert world.as_("vera").get(one).json() == made.json()
    assert made.json()["projects"] == [world.project.slug]
    changed = world.as_("priya").patch(one, {"tiers": []})
    assert changed.json() == made.json() | {"tiers": []}
    lifted = world.as_("priya").post(f"{one}lift/", {"reason": "Done early."}).json()
    assert (lifted["why_lifted"], lifted["lifted_by"]) == ("Done early.", "priya")
    assert world.as_("vera").get(FREEZES, {"standing": "true"}).json()["results"] == []


def test_a_held_request_says_why_and_when_next_and_is_let_through(world):
    world.policy(approvals=[])
    frozen = freeze(world).json()
    asked = world.request()
    start = asked["may_begin"]
    assert not start["now"]
    assert "Year end" in start["reasons"][0]
    assert start["next_opening"].startswith(frozen["ends_at"][:19])
    address = f"/api/v1/change-requests/{asked['number']}/override/"
    assert world.as_("vera").post(address, {"reason": "Quick!"}).status_code == 403
    through = world.as_("priya").post(address, {"reason": "Nobody can pay."}).json()
    assert through["state"] == "queued"
    assert [each["reason"] for each in through["overrides"]] == ["Nobody can pay."]


def test_an_environment_says_who_holds_it_and_when_one_may_begin(world):
    there = world.at("environments/staging/")
    assert world.as_("vera").get(there).json()["may_begin"]["now"]
    until = soon(hours=2)
    held = world.as_("priya").post(world.at(LOCK), {"reason": "I look at it.", "until": until})
    assert held.status_code == 200, held.content
    now = world.as_("vera").get(there).json()
    assert (now["lock"]["locked_by"], now["lock"]["reason"]) == ("priya", "I look at it.")
    assert now["may_begin"]["next_opening"].startswith(until[:19])
    assert world.as_("priya").post(world.at(LOCK), {"reason": "Again."}).status_code == 409
    assert world.as_("priya").post(world.at(UNLOCK), {}).status_code == 200
    assert world.as_("vera").get(there).json()["lock"] is None


def test_who_may_not_is_refused_on_every_address(world):
    vera = world.as_("vera")
    at = {"starts_at": soon(hours=1), "ends_at": soon(hours=2), "projects": [world.project.slug]}
    body = {"name": "Mine", "reason": "Because.", **at}
    one = f"{FREEZES}{freeze(world).json()['id']}/"
    for answer in (
        vera.post(FREEZES, body),
        vera.post(WINDOWS, body),
        vera.patch(one, {"name": "Mine"}),
        vera.post(f"{one}lift/", {"reason": "Please."}),
        vera.post(world.at(LOCK), {"reason": "Mine."}),
        vera.post(world.at(UNLOCK), {}),
    ):
        assert answer.status_code == 403


def test_the_calendar_has_everything_between_two_moments(world):
    world.policy(approvals=[])
    window = {"name": "Nights", "reason": "Few customers.", "projects": [world.project.slug]}
    times = {"starts_at": soon(days=1), "ends_at": soon(days=1, hours=2)}
    made = world.as_("priya").post(WINDOWS, {**window, **times, "recurrence": "FREQ=DAILY"})
    assert made.status_code == 201, made.content
    asked = world.request()
    found = (
        world.as_("vera")
        .get("/api/v1/calendar/", {"from": soon(), "to": soon(days=7, hours=12)})
        .json()
    )
    assert [each["name"] for each in found["periods"]] == ["Nights"] * 7
    assert [each["number"] for each in found["changes"]] == [asked["number"]]
    assert found["changes"][0]["at"].startswith(times["starts_at"][:19])


def test_a_calendar_that_ends_before_it_begins_is_refused(world):
    answer = world.as_("vera").get("/api/v1/calendar/", {"from": soon(days=2), "to": soon(days=1)})
    assert answer.status_code == 400
    assert "to" in answer.json()["errors"]


def test_an_unknown_project_is_refused_by_its_name(world):
    answer = freeze(world, projects=["moon"])
    assert answer.status_code == 400
    assert "moon" in answer.json()["errors"]["projects"][0]
