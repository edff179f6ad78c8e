"""The release train API: validation, permissions, hidden members, approvals and templates."""

import pytest

from audit.models import Event
from deployments.trains.models import ReleaseTrain
from deployments.trains.tasks import sweep
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.trains.scenario import blockers_of, deploy, newest_release
from tests.support.api_clients import create_api_client

TRAINS, TEMPLATES = "/api/v1/release-trains/", "/api/v1/release-train-templates/"


def post(user, url, body=None):
    return create_api_client(user).post(url, body or {}, format="json")


def create(user, *stages, **fields):
    stages = [{"change_requests": [request.pk for request in stage]} for stage in stages]
    return post(user, TRAINS, {"name": "Spring", "stages": stages, **fields})


@pytest.mark.reasons("release_train")
def test_a_train_is_created_from_requests_and_releases_and_operated(fleet):
    first, version = fleet.requests[0], newest_release(fleet.lending).version
    release = {"project": "lending", "environment": "staging", "release": version}
    stages = [{"change_requests": [first.pk], "bake_seconds": 60}, {"releases": [release]}]
    response = post(fleet.priya, TRAINS, {"name": "Spring", "stages": stages})
    train = response.json()
    assert (response.status_code, train["state"], train["current_stage"]) == (201, "running", 1)
    assert train["stages"][0].items() >= {**stages[0], "state": "active"}.items()
    assert train["stages"][1]["members"][0].items() >= release.items()
    assert create_api_client(fleet.vera).get(TRAINS).json()["results"] == [train]
    for action, body, state in [
        ("pause", {}, "paused"),
        ("reschedule", {"starts_at": None}, "paused"),
        ("skip", {"change_request": first.pk}, "paused"),
        ("resume", {}, "running"),
        ("cancel", {"reason": "Postponed."}, "canceled"),
    ]:
        assert post(fleet.omar, f"{TRAINS}{train['id']}/{action}/", body).json()["state"] == state
    assert post(fleet.omar, f"{TRAINS}{train['id']}/pause/").status_code == 409


def test_invalid_trains_are_rejected_with_the_cause(fleet):
    number = fleet.requests[0].pk
    release = {"project": "lending", "environment": "staging", "release": "9"}
    for fields, message in [
        ({"stages": []}, "1 to 50 stages"),
        ({"stages": [{}] * 51}, "no more than 50"),
        ({"stages": [{"change_requests": []}]}, "Stage 1 is empty"),
        ({"stages": [{"change_requests": [number]}] * 2}, "more than once"),
        ({"stages": [{"change_requests": list(range(1, 61))}] * 2}, "can have 100"),
        ({"stages": [{"change_requests": [2**62]}]}, "There is no change request"),
        ({"stages": [{"change_requests": [2**70]}]}, "less than or equal"),
        ({"stages": [{"change_requests": [str(number)]}]}, "valid integer"),
        ({"stages": [{"change_requests": [number], "bake_seconds": -1}]}, "greater than"),
        ({"stages": [{"releases": [release]}]}, "has no release"),
        ({"stages": [{"releases": [{**release, "project": "nowhere"}]}]}, "no environment"),
        ({"name": "a\x00"}, "NUL character"),
        ({"starts_at": "2001-01-01T00:00:00Z"}, "in the future"),
    ]:
        body = {"name": "Spring", "stages": [{"change_requests": [number]}], **fields}
        response = post(fleet.priya, TRAINS, body)
        assert (response.status_code, message in response.text) == (400, True), response.text
    assert not ReleaseTrain.objects.exists()


def test_only_waiting_promotions_outside_other_trains_can_join(fleet):
    deployed, taken, _ = fleet.requests
    deploy(deployed)
    train = fleet.create([taken])
    emergency = fleet.payments.request(kind="emergency", incident="INC-1")
    for request, message in [
        (deployed, "is deployed"),
        (taken, train.label),
        (emergency, "promotions"),
    ]:
        response = create(fleet.priya, [request])
        assert (response.status_code, message in response.text) == (409, True), response.text


def test_a_user_without_permission_over_a_member_cannot_add_hold_or_release_it(fleet):
    hidden, _, own = fleet.requests
    assert create(fleet.tom, [hidden]).status_code == 403
    assert create(fleet.lena, [own], [hidden]).status_code == 400
    train = fleet.create()
    for action, body in [
        ("pause", {}),
        ("resume", {}),
        ("cancel", {}),
        ("rollback", {"reason": "Errors."}),
        ("skip", {"change_request": own.pk}),
    ]:
        response = post(fleet.lena, f"{TRAINS}{train.pk}/{action}/", body)
        assert (response.status_code, "payments" in response.text) == (403, False)


def test_hidden_members_are_only_counted(fleet, client):
    hidden, other, own = fleet.requests
    train = fleet.create([hidden, other], [own])
    withdraw(hidden.pk, by=fleet.priya)
    sweep()
    client.force_login(fleet.lena)
    document = client.get(f"{TRAINS}{train.pk}/")
    stages = [(s["change_requests"], s["hidden_members"]) for s in document.json()["stages"]]
    assert stages == [([], 2), ([own.pk], 0)]
    page = client.get(train.get_absolute_url()).text
    assert "The cause is in a project that you cannot view" in page
    events = Event.objects.filter(type__startswith="trains.").exclude(project="payments")
    review = client.get(f"/release-trains/{train.pk}/review/").text
    for text in (document.text, page, review, blockers_of(own), str([e.facts for e in events])):
        assert not [word for word in ("ayments", hidden.label, other.label) if word in text]
    assert create_api_client(fleet.olga).get(TRAINS).json()["results"] == []


def test_each_approval_has_its_own_result(fleet):
    world = fleet.lending
    good, stale, hidden = world.request(), world.request(), fleet.payments.request()
    own = world.request(by=fleet.lena)
    train = fleet.create([good, stale, own], [hidden], by=fleet.omar)
    approvals = [
        {"change_request": request.pk, "statement_digest": reviewed.statement.digest}
        for request, reviewed in [(stale, good), (own, own), (hidden, hidden), (good, good)]
    ]
    url, body = f"{TRAINS}{train.pk}/approve/", {"approvals": approvals, "comment": "Fine."}
    assert (
        create_api_client(fleet.lena, ["changes"]).post(url, body, format="json").status_code == 403
    )
    assert post(fleet.lena, url, {"approvals": approvals * 2}).status_code == 400
    results = post(fleet.lena, url, body).json()["results"]
    assert [(row["approved"], row["code"], row["state"]) for row in results] == [
        (False, "stale_statement", None),
        (False, "own_change", None),
        (False, "not_found", None),
        (True, None, "queued"),
    ]
    approval = fleet.lena.approvals.get()
    assert (approval.statement, approval.comment) == (good.statement, "Fine.")


@pytest.mark.parametrize("is_chosen", [True, False])
def test_a_template_starts_a_train_with_the_same_stages(fleet, is_chosen):
    staging, production, lending = fleet.requests
    train = fleet.create([staging], [production, lending], bake_seconds=60)
    template = post(fleet.priya, f"{TRAINS}{train.pk}/save-template/", {"name": "Weekly"}).json()
    post(fleet.priya, f"{TRAINS}{train.pk}/cancel/")
    url, newest = f"{TEMPLATES}{template['id']}/", fleet.payments.release()
    assert create_api_client(fleet.lena).get(url).status_code == 404, "it names a hidden project"
    assert create_api_client(fleet.vera).get(TEMPLATES).json()["results"] == [template]
    assert (
        post(fleet.priya, f"{url}start/", {"name": "A", "releases": {"x": "1"}}).status_code == 400
    )
    releases = {"payments": staging.release.version} if is_chosen else {}
    started = post(fleet.priya, f"{url}start/", {"name": "Week 2", "releases": releases}).json()
    assert [(len(s["members"]), s["bake_seconds"]) for s in started["stages"]] == [(1, 60), (2, 60)]
    request = ChangeRequest.objects.get(pk=started["stages"][0]["change_requests"][0])
    assert request.release == (staging.release if is_chosen else newest)
    assert create_api_client(factories.admin()).delete(url).status_code == 204
