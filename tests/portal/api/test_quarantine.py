import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

WHY = {"reason": "It charges cards twice."}


@pytest.fixture
def release(world):
    world.policy(approvals=[])
    return world.release()


def test_a_release_is_barred_with_a_reason_and_says_so_wherever_it_is_read(world, release):
    sofia = world.as_("sofia")
    made = sofia.post(f"/api/v1/releases/{release['id']}/bar/", WHY)
    assert made.status_code == 201, made.content
    shown = made.json()
    assert shown["digest"] == release["content_digest"]
    assert (shown["kind"], shown["reason"], shown["lifted_at"]) == ("release", WHY["reason"], None)
    assert world.ci.get(f"/api/v1/releases/{release['id']}/").json()["barred"] is True
    assert [each["barred"] for each in world.ci.get(world.at("releases/")).json()["results"]] == [
        True
    ]
    wanted = {"release": release["id"], "environment": "staging", "reason": "now"}
    refused = world.ci.post(world.at("change-requests/"), wanted)
    assert (refused.status_code, refused.json()["code"]) == (409, "barred")
    assert WHY["reason"] in refused.json()["detail"]
    assert refused.json()["bars"] == [shown["id"]]

    lifted = sofia.post(f"/api/v1/bars/{shown['id']}/lift/", {"reason": "Another service did."})
    assert lifted.json()["why_lifted"] == "Another service did."
    assert world.ci.post(world.at("change-requests/"), wanted).status_code == 201
    assert sofia.get("/api/v1/bars/?standing=true").json()["results"] == []
    assert len(sofia.get("/api/v1/bars/?standing=false").json()["results"]) == 1


def test_a_barred_version_is_shown_as_barred_and_so_is_what_contains_it(world, release):
    version = release["items"][0]["id"]
    assert (
        world.as_("sofia").post(f"/api/v1/artifact-versions/{version}/bar/", WHY).status_code == 201
    )
    assert world.ci.get(f"/api/v1/artifact-versions/{version}/").json()["barred"] is True
    assert world.ci.get(f"/api/v1/releases/{release['id']}/").json()["barred"] is True


def test_who_may_not_bar_is_refused_and_who_may_not_see_finds_nothing(world, release):
    address = f"/api/v1/releases/{release['id']}/bar/"
    assert world.as_("tom").post(address, WHY).status_code == 403
    assert world.as_("olga").post(address, WHY).status_code == 404
    assert world.as_("sofia", "read").post(address, WHY).status_code == 403
    bar = world.as_("sofia").post(address, WHY).json()
    assert world.as_("tom").post(f"/api/v1/bars/{bar['id']}/lift/", WHY).status_code == 403
    assert world.as_("olga").get(f"/api/v1/bars/{bar['id']}/").status_code == 404
    assert world.as_("tom").get(f"/api/v1/bars/{bar['id']}/").status_code == 200


@pytest.mark.parametrize("body", [{}, {"reason": ""}, {"reason": 1}, {**WHY, "everywhere": "no?"}])
def test_a_field_that_does_not_fit_is_named(world, release, body):
    answer = world.as_("sofia").post(f"/api/v1/releases/{release['id']}/bar/", body)
    assert answer.status_code == 400
    assert len(answer.json()["errors"]) == 1


def test_lists_take_the_same_few_queries_however_much_is_barred(world, release):
    sofia = world.as_("sofia")
    counts = []
    for _ in range(2):
        sofia.post(f"/api/v1/releases/{world.release()['id']}/bar/", WHY)
        for address in ("/api/v1/bars/", world.at("releases/"), world.at("artifact-versions/")):
            sofia.get(address)
        with CaptureQueriesContext(connection) as queries:
            for address in ("/api/v1/bars/", world.at("releases/"), world.at("artifact-versions/")):
                assert sofia.get(address).status_code == 200
        counts.append(len(queries))
    assert counts[0] == counts[1]
