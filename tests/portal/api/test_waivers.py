import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from tests.releases.scenario import in_an_hour


@pytest.fixture
def blocked(world):
    world.policy()
    return world.request(world.release(tested=False))


def wanted(**changes):
    until = in_an_hour().isoformat()
    return {"gate": "tests", "reason": "No test can fail here.", "expires_at": until, **changes}


def test_a_gate_is_waived_and_the_request_says_so(world, blocked):
    address = f"/api/v1/change-requests/{blocked['number']}/"
    sofia = world.as_("sofia")
    control = "It is tried by hand."
    made = sofia.post(f"{address}waivers/", wanted(compensating_control=control))
    assert made.status_code == 201, made.content
    shown = sofia.get(address).json()
    assert (shown["state"], shown["blocking"]) == ("awaiting_approval", [])
    waiver = made.json()
    assert shown["gates"][0]["outcome"] == "waived"
    assert shown["gates"][0]["waiver"] == waiver["id"]
    assert shown["waivers"][0].items() <= waiver.items()
    assert shown["waivers"][0]["compensating_control"] == control
    assert [each["id"] for each in sofia.get("/api/v1/waivers/?standing=true").json()["results"]]
    ended = sofia.post(f"/api/v1/waivers/{waiver['id']}/end/", {"reason": "Tested now."})
    assert ended.json()["ended_by"] == "sofia"
    assert sofia.get("/api/v1/waivers/?standing=true").json()["results"] == []


def test_who_may_not_waive_is_refused_and_who_may_not_see_finds_nothing(world, blocked):
    address = f"/api/v1/change-requests/{blocked['number']}/waivers/"
    assert world.as_("priya").post(address, wanted()).status_code == 403
    assert world.as_("admin").post(address, wanted()).status_code == 403
    assert world.as_("olga").post(address, wanted()).status_code == 404
    assert world.as_("sofia", "read").post(address, wanted()).status_code == 403
    waiver = world.as_("sofia").post(address, wanted()).json()
    assert world.as_("olga").get(f"/api/v1/waivers/{waiver['id']}/").status_code == 404
    assert world.as_("olga").get("/api/v1/waivers/").json()["results"] == []
    answer = world.as_("priya").post(f"/api/v1/waivers/{waiver['id']}/end/", {"reason": "x"})
    assert answer.status_code == 403


@pytest.mark.parametrize(
    "changes", [{"gate": ""}, {"reason": ""}, {"expires_at": "soon"}, {"artifact_version": "x"}]
)
def test_a_field_that_does_not_fit_is_named(world, blocked, changes):
    address = f"/api/v1/change-requests/{blocked['number']}/waivers/"
    answer = world.as_("sofia").post(address, wanted(**changes))
    assert answer.status_code == 400
    assert list(answer.json()["errors"]) == list(changes)


def test_the_register_takes_the_same_few_queries_however_much_is_waived(world, blocked):
    sofia, counts = world.as_("sofia"), []
    for _ in range(2):
        sofia.post(f"/api/v1/change-requests/{blocked['number']}/waivers/", wanted())
        sofia.get("/api/v1/waivers/")
        with CaptureQueriesContext(connection) as queries:
            assert sofia.get("/api/v1/waivers/").status_code == 200
        counts.append(len(queries))
    assert counts[0] == counts[1]
