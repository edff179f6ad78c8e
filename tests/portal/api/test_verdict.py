import threading
import time

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from releases.api import change_requests
from releases.api import verdict as verdicts
from releases.api.change_request_queries import RequestStatusRow
from releases.models import ChangeRequest
from releases.states import FINAL_STATES, ChangeRequestState
from tests.portal.api.test_change_requests import decide, request_url
from tests.support.wait import wait_for


def get_verdict(client, number, query="", **headers):
    return client.get(request_url(number, f"verdict/{query}"), headers=headers)


def get_verdict_without_waiting(client, number, **headers):
    """Ask for a long poll, and check that the verdict is read only once."""
    with CaptureQueriesContext(connection) as queries:
        response = get_verdict(client, number, "?wait=20", **headers)
    assert sum("releases_changerequest" in query["sql"] for query in queries) == 1
    return response


@pytest.fixture
def ready(world):
    world.policy()
    return world.request()


@pytest.mark.parametrize("state", ChangeRequestState)
def test_every_state_has_a_decision_and_only_final_ones_are_done(state):
    response = verdicts.Verdict(
        RequestStatusRow(state, ["why"], [], [], ["Sofia", "no"], "it crashed")
    )
    assert response.done == (state in FINAL_STATES)
    assert state in verdicts.DECISION_BY_STATE


def test_pending_verdict_lists_missing_approvals(world, ready):
    response = get_verdict(world.ci, ready["number"]).json()
    assert (response["decision"], response["done"]) == ("pending", False)
    assert response["reasons"][1] == (
        "Security: 0 of 1 approvals, 1 missing. Eligible approvers: Sofia Marino."
    )


def test_blocked_verdict_has_same_reasons_as_change_request(world):
    world.policy()
    blocked = world.request(world.release(world.version(), tested=False))
    response = get_verdict(world.ci, blocked["number"]).json()
    assert response["decision"] == "blocked"
    assert response["reasons"] == blocked["blocking"]


def test_rejected_verdict_names_approver_and_comment(world, ready):
    decide(world.as_("sofia"), ready, "reject", comment="The scan is old.")
    response = get_verdict(world.ci, ready["number"]).json()
    assert response["decision"] == "rejected"
    assert response["done"]
    assert response["reasons"] == ["Rejected by Sofia Marino: The scan is old."]


def test_withdrawn_request_has_final_verdict(world, ready):
    world.ci.post(request_url(ready["number"], "withdraw/"))
    response = get_verdict(world.ci, ready["number"]).json()
    assert (response["decision"], response["done"], response["state"]) == (
        "rejected",
        True,
        "withdrawn",
    )


def test_an_unchanged_verdict_is_304(world, ready):
    first = get_verdict(world.ci, ready["number"])
    repeated = get_verdict(world.ci, ready["number"], **{"If-None-Match": first["ETag"]})
    assert (repeated.status_code, repeated.content) == (304, b"")
    assert repeated["ETag"] == first["ETag"]
    decide(world.as_("priya"), ready)
    changed = get_verdict(world.ci, ready["number"], **{"If-None-Match": first["ETag"]})
    assert changed.status_code == 200


def test_a_final_verdict_is_not_waited_for(world, ready):
    world.ci.post(request_url(ready["number"], "withdraw/"))
    assert get_verdict_without_waiting(world.ci, ready["number"]).json()["done"]


def test_changed_verdict_is_returned_without_waiting(world, ready):
    response = get_verdict_without_waiting(world.ci, ready["number"], **{"If-None-Match": '"old"'})
    assert response.status_code == 200


def test_long_poll_returns_current_verdict_on_timeout(world, ready):
    started_at = time.monotonic()
    response = get_verdict(world.ci, ready["number"], "?wait=0.3")
    assert response.json()["decision"] == "pending"
    assert time.monotonic() - started_at >= 0.3


@pytest.mark.parametrize("wait", ["-1", "soon", "1e3", "nan", "", "٣"])
def test_invalid_wait_returns_400(world, ready, wait):
    response = get_verdict(world.ci, ready["number"], f"?wait={wait}")
    assert response.status_code == 400
    assert "wait" in response.json()["errors"]


def test_long_poll_returns_immediately_when_no_slot_is_free(world, ready, monkeypatch):
    monkeypatch.setattr(verdicts, "_long_poll_slots", threading.BoundedSemaphore(1))
    verdicts._long_poll_slots.acquire()
    response = get_verdict_without_waiting(world.ci, ready["number"])
    assert response.json()["decision"] == "pending"
    assert response["Retry-After"] == "3"


def test_long_poll_releases_its_slot(world, ready, monkeypatch):
    monkeypatch.setattr(verdicts, "_long_poll_slots", threading.BoundedSemaphore(1))
    for _ in range(2):
        assert "Retry-After" not in get_verdict(world.ci, ready["number"], "?wait=0.05")


@pytest.mark.django_db(transaction=True)
def test_long_poll_returns_when_verdict_changes(world, monkeypatch):
    monkeypatch.setattr(change_requests, "MAX_WAIT_SECONDS", 3600)
    monkeypatch.setattr(verdicts, "MAX_THREAD_WAIT_SECONDS", 3600)
    world.policy()
    ready = world.request()
    priya, verdicts_received = world.as_("priya"), []

    def wait():
        verdicts_received.append(get_verdict(world.ci, ready["number"], "?wait=3600").json())
        connection.close()

    waiting = threading.Thread(target=wait, daemon=True)
    free_slots = verdicts._long_poll_slots._value
    waiting.start()
    wait_for(lambda: verdicts._long_poll_slots._value < free_slots, every=0.01)
    decide(priya, ready)
    wait_for(lambda: not waiting.is_alive(), every=0.01)
    assert (
        verdicts_received[0]["reasons"][0].startswith("Engineering: 1 of 1")
        or len(verdicts_received[0]["reasons"]) == 1
    )


def test_raw_sql_visibility_matches_queryset(world, ready):
    from tests import factories  # noqa: PLC0415 -- only here

    for username in ("admin", "vera", "olga", "audrey"):
        client = world.as_(username)
        user = factories.person(username)
        is_visible = ChangeRequest.objects.visible_to(user).filter(pk=ready["number"]).exists()
        assert (get_verdict(client, ready["number"]).status_code == 200) is is_visible
        assert (client.get(request_url(ready["number"])).status_code == 200) is is_visible


def test_expired_grant_hides_verdict(world, ready):
    from datetime import timedelta  # noqa: PLC0415 -- only here

    from django.utils import timezone  # noqa: PLC0415 -- only here

    from catalog.models import ProjectUserObjectPermission  # noqa: PLC0415 -- only here

    vera = world.as_("vera")
    yesterday = timezone.now() - timedelta(days=1)
    ProjectUserObjectPermission.objects.filter(user__username="vera").update(expires_at=yesterday)
    assert get_verdict(vera, ready["number"]).status_code == 404
