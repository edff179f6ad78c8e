"""Freezes, change windows, locks and the calendar through the REST API."""

from datetime import timedelta

from django.utils import timezone

FREEZES, WINDOWS = "/api/v1/freezes/", "/api/v1/change-windows/"
LOCK, UNLOCK = "environments/staging/lock/", "environments/staging/unlock/"


def soon(**offset):
    return f"{timezone.now() + timedelta(**offset):%Y-%m-%dT%H:%M:%SZ}"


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


def test_freeze_can_be_created_read_updated_and_removed(world):
    created = freeze(world, tiers=["staging"])
    assert created.status_code == 201, created.content
    url = f"{FREEZES}{created.json()['id']}/"
    assert world.as_("vera").get(url).json() == created.json()
    assert created.json()["projects"] == [world.project.slug]
    changed = world.as_("priya").patch(url, {"tiers": []})
    assert changed.json() == created.json() | {"tiers": []}
    removed = world.as_("priya").post(f"{url}lift/", {"reason": "Done early."}).json()
    assert (removed["why_lifted"], removed["lifted_by"]) == ("Done early.", "priya")
    assert world.as_("vera").get(FREEZES, {"standing": "true"}).json()["results"] == []


def test_frozen_request_reports_reason_and_can_be_overridden(world):
    world.policy(approvals=[])
    frozen = freeze(world).json()
    change_request = world.request()
    start = change_request["may_begin"]
    assert not start["now"]
    assert "Year end" in start["reasons"][0]
    assert start["next_opening"].startswith(frozen["ends_at"][:19])
    url = f"/api/v1/change-requests/{change_request['number']}/override/"
    assert world.as_("vera").post(url, {"reason": "Quick!"}).status_code == 403
    overridden = world.as_("priya").post(url, {"reason": "Nobody can pay."}).json()
    assert overridden["state"] == "queued"
    assert [item["reason"] for item in overridden["overrides"]] == ["Nobody can pay."]


def test_environment_reports_lock_and_next_opening(world):
    url = world.at("environments/staging/")
    assert world.as_("vera").get(url).json()["may_begin"]["now"]
    until = soon(hours=2)
    locked = world.as_("priya").post(world.at(LOCK), {"reason": "I look at it.", "until": until})
    assert locked.status_code == 200, locked.content
    environment = world.as_("vera").get(url).json()
    assert (environment["lock"]["locked_by"], environment["lock"]["reason"]) == (
        "priya",
        "I look at it.",
    )
    assert environment["may_begin"]["next_opening"].startswith(until[:19])
    assert world.as_("priya").post(world.at(LOCK), {"reason": "Again."}).status_code == 409
    assert world.as_("priya").post(world.at(UNLOCK), {}).status_code == 200
    assert world.as_("vera").get(url).json()["lock"] is None


def test_calendar_writes_require_permission(world):
    vera = world.as_("vera")
    at = {"starts_at": soon(hours=1), "ends_at": soon(hours=2), "projects": [world.project.slug]}
    body = {"name": "Mine", "reason": "Because.", **at}
    url = f"{FREEZES}{freeze(world).json()['id']}/"
    for response in (
        vera.post(FREEZES, body),
        vera.post(WINDOWS, body),
        vera.patch(url, {"name": "Mine"}),
        vera.post(f"{url}lift/", {"reason": "Please."}),
        vera.post(world.at(LOCK), {"reason": "Mine."}),
        vera.post(world.at(UNLOCK), {}),
    ):
        assert response.status_code == 403


def test_calendar_lists_periods_and_changes_in_range(world):
    world.policy(approvals=[])
    window = {"name": "Nights", "reason": "Few customers.", "projects": [world.project.slug]}
    times = {"starts_at": soon(days=1), "ends_at": soon(days=1, hours=2)}
    created = world.as_("priya").post(WINDOWS, {**window, **times, "recurrence": "FREQ=DAILY"})
    assert created.status_code == 201, created.content
    change_request = world.request()
    calendar = (
        world.as_("vera")
        .get("/api/v1/calendar/", {"from": soon(), "to": soon(days=7, hours=12)})
        .json()
    )
    assert [item["name"] for item in calendar["periods"]] == ["Nights"] * 7
    assert [item["number"] for item in calendar["changes"]] == [change_request["number"]]
    assert calendar["changes"][0]["at"].startswith(times["starts_at"][:19])


def test_reversed_date_range_is_rejected(world):
    response = world.as_("vera").get(
        "/api/v1/calendar/", {"from": soon(days=2), "to": soon(days=1)}
    )
    assert response.status_code == 400
    assert "to" in response.json()["errors"]


def test_unknown_project_is_named_in_error(world):
    response = freeze(world, projects=["moon"])
    assert response.status_code == 400
    assert "moon" in response.json()["errors"]["projects"][0]
