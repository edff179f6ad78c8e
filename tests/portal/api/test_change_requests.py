from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from releases.models import ChangeRequest
from tests import factories
from tests.support.cached_fixtures import cached_fixture

LIST = "/api/v1/change-requests/"


def request_url(number, suffix=""):
    return f"{LIST}{number}/{suffix}"


def decide(client, change_request, action="approve", **body):
    body = {"statement_digest": change_request["statement_digest"], "comment": "fine"} | body
    return client.post(request_url(change_request["number"], f"{action}/"), body)


@cached_fixture
def ready(world):
    """A change request that awaits approval."""
    world.policy()
    return world.request()


def test_change_request_includes_gates_rules_and_policy(world, ready):
    assert ready["state"] == "awaiting_approval"
    assert ready["label"] == f"CR-{ready['number']}"
    assert ready["environment"] == "staging"
    assert ready["release"]["content_digest"].startswith("sha256:")
    assert ("tests", "pass") in [(gate["name"], gate["outcome"]) for gate in ready["gates"]]
    assert [rule["missing"] for rule in ready["rules"]] == [1, 1]
    assert ready["rules"][1]["eligible"] == [{"username": "sofia", "name": "Sofia Marino"}]
    assert ready["approvals"] == []
    assert ready["blocking"] == []
    assert ready["deployment"] is None
    assert ready["requested_at"].endswith("Z")
    assert ready["policy"]["name"] == "standard"


def test_submit_returns_verdict_location(world):
    world.policy()
    payload = {
        "release": world.release()["version"],
        "environment": "staging",
        "reason": "It is time.",
    }
    response = world.ci.post("/api/v1/projects/payments/change-requests/", payload)
    verdict = world.ci.get(response["Location"]).json()
    assert (response.status_code, verdict["decision"]) == (201, "pending")


@pytest.mark.parametrize("form", ["{}", "CR-{}", "cr-{}"])
def test_number_accepts_cr_prefix(world, ready, form):
    response = world.as_("vera").get(request_url(form.format(ready["number"])))
    assert response.status_code == 200
    assert response.json() == ready


def test_a_release_may_be_named_by_its_version(world):
    release = world.release()
    change_request = world.request(release | {"id": release["version"]})
    assert change_request["release"]["id"] == release["id"]


def test_ambiguous_release_version_is_rejected(world):
    intended, version = world.release(), world.version()
    body = {"version": str(intended["id"]), "artifact_versions": [version["id"]]}
    other = world.ci.post(world.at("releases/"), body).json()
    payload = {"environment": "staging", "reason": "the spring release"}
    rejected = world.ci.post(
        world.at("change-requests/"), {**payload, "release": str(intended["id"])}
    )
    assert rejected.status_code == 400
    [message] = rejected.json()["errors"]["release"]
    for release in (intended, other):
        assert f"{release['id']} for version {release['version']}" in message
    for release in (intended, other):
        change_request = world.request(release)
        assert change_request["release"]["id"] == release["id"]


def test_quoted_release_id_is_treated_as_version(world):
    release = world.release()
    payload = {"environment": "staging", "reason": "why not", "release": str(release["id"])}
    response = world.ci.post(world.at("change-requests/"), payload)
    assert response.status_code == 400
    assert "has no release" in response.json()["errors"]["release"][0]


def test_approvals_from_both_groups_queue_the_request(world, ready):
    first = decide(world.as_("priya"), ready)
    assert first.status_code == 200
    assert first.json()["state"] == "awaiting_approval"
    second = decide(world.as_("sofia"), ready)
    assert second.status_code == 200
    response = second.json()
    assert response["state"] == "queued"
    assert [approval["person"]["username"] for approval in response["approvals"]] == [
        "priya",
        "sofia",
    ]
    assert response["approvals"][0]["statement_digest"] == ready["statement_digest"]


def test_missing_evidence_blocks_request_with_reason(world):
    world.policy()
    version = world.version()
    blocked = world.request(world.release(version, tested=False))
    assert blocked["state"] == "blocked"
    assert blocked["gates"][0]["outcome"] == "inconclusive"
    assert blocked["blocking"]


def test_the_requester_may_not_approve(world):
    world.policy()
    client = world.as_("priya")
    release = world.release()
    response = client.post(
        world.at("change-requests/"),
        {"release": release["id"], "environment": "staging", "reason": "mine"},
    )
    rejected = decide(client, response.json())
    assert rejected.status_code == 403
    assert rejected.json()["code"] == "own_change"


def test_a_stale_statement_is_409_with_what_changed(world, ready):
    response = decide(world.as_("priya"), ready, statement_digest=factories.digest("another"))
    assert response.status_code == 409
    problem = response.json()
    assert problem["code"] == "stale_statement"
    assert problem["statement_digest"] == ready["statement_digest"]
    assert problem["changed"] == []


def test_approving_twice_returns_409(world, ready):
    decide(world.as_("priya"), ready)
    response = decide(world.as_("priya"), ready)
    assert (response.status_code, response.json()["code"]) == (409, "already_decided")


def test_viewer_cannot_approve(world, ready):
    response = decide(world.as_("vera"), ready)
    assert (response.status_code, response.json()["code"]) == (403, "not_permitted")


def test_a_rejection_is_final_and_needs_a_comment(world, ready):
    empty = decide(world.as_("sofia"), ready, "reject", comment="")
    assert empty.status_code == 400
    assert "comment" in empty.json()["errors"]
    response = decide(world.as_("sofia"), ready, "reject", comment="The scan is from last year.")
    assert response.json()["state"] == "rejected"
    late = decide(world.as_("priya"), ready)
    assert late.status_code == 409
    assert late.json()["code"] in {"wrong_state", "stale_statement"}


def test_requester_can_withdraw(world, ready):
    response = world.ci.post(
        request_url(ready["number"], "withdraw/"), {"comment": "a better one comes"}
    )
    assert response.status_code == 200
    assert response.json()["state"] == "withdrawn"
    repeated = world.ci.post(request_url(ready["number"], "withdraw/"))
    assert (repeated.status_code, repeated.json()["code"]) == (409, "wrong_state")


def test_hidden_request_returns_404_for_every_action(world, ready):
    olga = world.as_("olga")
    assert olga.get(request_url(ready["number"])).status_code == 404
    assert olga.get(request_url(ready["number"], "verdict/")).status_code == 404
    for action in ("approve", "reject", "withdraw"):
        assert decide(olga, ready, action).status_code == 404
    assert olga.get(LIST).json()["results"] == []


@pytest.mark.parametrize(
    "number", [0, 999_999, 2**63 - 1, 2**63, "9" * 19, "9" * 25, "CR-", "x", "-1"]
)
def test_invalid_or_unknown_number_returns_404(world, number):
    assert world.as_("vera").get(request_url(number)).status_code == 404


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("release", None),
        ("release", True),
        ("release", 1.5),
        ("release", []),
        ("release", ""),
        ("release", "no-such-release"),
        ("release", 2**64),
        ("release", 999_999),
        ("environment", "nowhere"),
        ("environment", 3),
        ("kind", "holiday"),
        ("kind", 1),
        ("reason", ""),
        ("reason", "x" * 4001),
        ("reason", {"why": "not"}),
        ("not_before", "tomorrow"),
        ("not_before", 5),
        ("not_before", "2020-01-01T00:00:00Z"),
        ("not_before", "9999-12-31T23:59:59-10:00"),
        ("surprise", 1),
    ],
)
def test_invalid_field_is_named_in_errors(world, field, value):
    body = {"release": world.release()["id"], "environment": "staging", "reason": "why not"}
    response = world.ci.post(world.at("change-requests/"), body | {field: value})
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [field]


def test_release_of_another_project_is_rejected(world):
    from releases.actions.create_release import create_release  # noqa: PLC0415 -- only here

    foreign = factories.version(world.other_project, "lending-api")
    release = create_release(
        world.other_project, version="1", artifact_versions=[foreign.pk], by=factories.admin()
    )
    body = {"release": release.pk, "environment": "staging", "reason": "mischief"}
    response = world.ci.post(world.at("change-requests/"), body)
    assert response.status_code == 400
    assert "release" in response.json()["errors"]


def test_the_list_is_filtered_and_newest_first(world):
    world.policy()
    first, second = world.request(), world.request()
    numbers = lambda query: [  # noqa: E731 -- local helper
        row["number"] for row in world.as_("vera").get(f"{LIST}?{query}").json()["results"]
    ]
    assert numbers("") == [second["number"], first["number"]]
    world.ci.post(request_url(first["number"], "withdraw/"))
    assert numbers("state=withdrawn") == [first["number"]]
    assert numbers("state=withdrawn&state=awaiting_approval") == [second["number"], first["number"]]
    assert numbers("project=lending") == []
    assert numbers("environment=production") == []
    mine = world.as_("sofia").get(f"{LIST}?waiting_for_me=true").json()["results"]
    assert [row["number"] for row in mine] == [second["number"]]
    assert numbers("waiting_for_me=true") == []
    assert world.as_("vera").get(f"{LIST}?state=asleep").status_code == 400


def test_page_links_to_next_and_previous(world):
    numbers_created = [world.request()["number"] for _ in range(3)]
    client = world.as_("vera")
    first = client.get(f"{LIST}?page_size=2").json()
    assert [row["number"] for row in first["results"]] == [numbers_created[2], numbers_created[1]]
    assert first["previous"] is None
    second = client.get(first["next"]).json()
    assert [row["number"] for row in second["results"]] == [numbers_created[0]]
    assert second["next"] is None
    previous = client.get(second["previous"]).json()
    assert previous["results"] == first["results"]


@pytest.mark.parametrize(
    "query", ["cursor=%21%21", "cursor=YQ", "cursor=eA", "page_size=0", "page_size=abc"]
)
def test_invalid_cursor_or_page_size_returns_400(world, query):
    assert world.as_("vera").get(f"{LIST}?{query}").status_code == 400


def queries_of(client, path):
    client.get(path)
    with CaptureQueriesContext(connection) as queries:
        assert client.get(path).status_code == 200
    return [query["sql"] for query in queries]


def test_detail_and_verdict_take_two_queries(world, ready):
    assert len(queries_of(world.as_("vera"), request_url(ready["number"]))) == 2
    assert len(queries_of(world.as_("vera"), request_url(ready["number"], "verdict/"))) == 2


def test_a_list_takes_two_queries_at_any_size(world, ready):
    client = world.as_("vera")
    assert len(queries_of(client, LIST)) == 2
    for _ in range(3):
        world.request()
    assert len(queries_of(client, LIST)) == 2
    assert len(queries_of(client, world.at("change-requests/"))) == 3


def test_may_begin_reports_reasons_and_next_opening(world, ready):
    unapproved = {
        "now": False,
        "reasons": ["The request is not approved yet."],
        "next_opening": None,
    }
    assert ready["may_begin"] == unapproved
    decide(world.as_("priya"), ready)
    approved = decide(world.as_("sofia"), ready).json()
    assert approved["may_begin"] == {"now": True, "reasons": [], "next_opening": None}
    tonight = timezone.now() + timedelta(hours=6)
    scheduled = world.request(not_before=tonight.isoformat())
    for username in ("priya", "sofia"):
        scheduled = decide(world.as_(username), scheduled).json()
    start = scheduled["may_begin"]
    assert (start["now"], start["next_opening"]) == (False, f"{tonight:%Y-%m-%dT%H:%M:%S.%fZ}")
    assert start["reasons"] == [f"Scheduled to start at {tonight:%Y-%m-%dT%H:%M:%SZ}."]


def test_change_request_reports_deployed_versions_and_downgrade(world, ready):
    """Nothing is deployed yet. See tests/deployments/live_state/test_version_changes.py for more."""
    assert (ready["running"], ready["goes_back"], ready["notices"]) == ([], False, [])
    ChangeRequest.objects.filter(pk=ready["number"]).update(
        running=[{"artifact": "payments-api", "is_newer": True}]
    )
    assert world.as_("vera").get(request_url(ready["number"])).json()["goes_back"] is True


@pytest.mark.reasons("approvals_expire")
def test_scheduling_after_approval_expiry_adds_notice(world):
    world.policy(approval_ttl_hours=24)
    later = timezone.now() + timedelta(days=3)
    change_request = world.request(not_before=later.isoformat())
    assert "must be renewed" in change_request["notices"][0]
    assert decide(world.as_("priya"), change_request).json()["notices"] == change_request["notices"]
