"""A blocked user requests a waiver, and a user who may waive grants or declines it."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import User, get_system_user
from releases.actions.decline_waiver_request import decline_waiver_request
from releases.actions.reevaluate import reevaluate
from releases.actions.request_waiver import request_waiver
from releases.erasure import erase
from releases.models import WaiverRequest
from tests import factories
from tests.integrations.notifications.helpers import queue_and_send
from tests.support.api_clients import create_api_client

REASON = "The <runner> is down."
ESCAPED_REASON = "The &lt;runner&gt; is down."


@pytest.fixture
def blocked(world):
    return world.request(world.release(tested=False))


def get_recipients(subject):
    return {
        name for name, subjects in queue_and_send().items() if any(subject in s for s in subjects)
    }


def test_request_reaches_reviewers_and_is_granted_by_waiving(world, blocked, as_):
    page = f"/change-requests/{blocked.label}/"
    assert f"{page}request-waiver/" in as_("priya").get(page).text
    as_("priya").post(f"{page}request-waiver/", {"gate": "tests", "reason": REASON})
    text = as_("priya").get(page).text
    assert "Priya Raman requested a waiver of the gate tests" in text
    assert "Grant waiver" not in text
    assert "Request waiver" not in text
    assert get_recipients("has a waiver request") == {"sofia", "rashid"}
    assert ESCAPED_REASON in as_("sofia").get("/").text
    assert "Waiver requests" not in as_("tom").get("/").text

    assert f"{page}waive/?gate=tests" in as_("sofia").get(page).text
    for name in ("sofia", "rashid", "tom"):
        assert ("A waiver needs your decision" in as_(name).get(page).text) == (name != "tom")
    until = f"{timezone.now() + timedelta(days=2):%Y-%m-%dT%H:%M}"
    shown = as_("sofia").get(f"{page}waive/?gate=tests").context["form"].initial
    as_("sofia").post(f"{page}waive/", shown | {"reason": "Fine.", "expires_at": until})
    granted = WaiverRequest.objects.get()
    assert (granted.state, granted.waiver) == ("granted", blocked.waivers.get())
    assert "Sofia Marino granted the waiver" in as_("priya").get(page).text
    assert "Waiver requests" not in as_("rashid").get("/").text
    assert get_recipients("has a decision") == {"priya"}


def test_declined_request_shows_its_reason_and_can_be_repeated(world, blocked, as_):
    request = request_waiver(blocked.number, gate="tests", reason=REASON, by=world.priya)
    url = f"/waiver-requests/{request.pk}/decline/"
    assert as_("tom").post(url, {"reason": "No."}).status_code == 403
    as_("sofia").post(url, {"reason": "Fix the runner."})
    for page in ("/", f"/change-requests/{blocked.label}/"):
        assert "Fix the runner." in as_("priya").get(page).text
    assert get_recipients("has a decision") == {"priya"}
    with pytest.raises(InvalidState, match="already declined"):
        decline_waiver_request(request, reason="No.", by=world.rashid)
    request_waiver(blocked.number, gate="tests", reason=REASON, by=world.priya)
    assert reevaluate(blocked.number, by=get_system_user()).state == "blocked"

    erase(world.priya)
    erase(world.sofia)
    assert "runner" not in str(list(WaiverRequest.objects.values_list("reason", "comment")))


def test_involved_user_is_offered_a_request_and_not_asked_to_grant_it(world, as_):
    sam = factories.member("sam", world.project, "developer")
    factories.member("sam", world.project, "security")
    blocked = world.request(world.release(tested=False), by=sam)
    text = as_("sam").get(f"/change-requests/{blocked.label}/").text
    assert "Request waiver" in text
    assert "Waive gate" not in text
    request_waiver(blocked.number, gate="tests", reason=REASON, by=world.priya)
    assert "Waiver requests" not in as_("sam").get("/").text
    assert get_recipients("has a waiver request") == {"sofia", "rashid"}


def test_invalid_requests_are_rejected(world, blocked):
    def ask(number=blocked.number, **changes):
        request_waiver(number, **{"gate": "tests", "reason": REASON, "by": world.priya, **changes})

    with pytest.raises(NotPermitted):
        ask(by=world.vera)
    for changes in ({"gate": "coverage"}, {"reason": " "}, {"reason": "a\x00"}):
        with pytest.raises(InvalidInput):
            ask(**changes)
    ask()
    with pytest.raises(AlreadyExists):
        ask()
    with pytest.raises(InvalidState, match="already started or ended"):
        ask(world.reject(world.request()).number)
    User.objects.filter(username__in=["sofia", "rashid"]).update(is_active=False)
    with pytest.raises(InvalidState, match="No other user can waive"):
        ask(world.request(world.release(tested=False)).number)


def test_api_request_is_obsolete_once_the_gate_passes(world, blocked, as_):
    api, url = (
        create_api_client(world.priya),
        f"/api/v1/change-requests/{blocked.number}/waiver-requests/",
    )
    body = {"gate": "tests", "reason": REASON}
    first = api.post(url, body, format="json").json()
    assert (first["state"], first["requested_by"], first["decided_by"]) == (
        "pending",
        "priya",
        None,
    )
    declined = create_api_client(world.sofia).post(
        f"/api/v1/waiver-requests/{first['id']}/decline/", {"reason": "No."}, format="json"
    )
    assert (declined.json()["state"], declined.json()["comment"]) == ("declined", "No.")

    assert api.post(url, body, format="json").status_code == 201
    world.evidence(blocked.release.artifact_versions.get())
    reevaluate(blocked.number, by=get_system_user())
    assert [row["state"] for row in api.get(url).json()["results"]] == ["obsolete", "declined"]
    assert api.get(f"{url}?state=pending").json()["results"] == []
    assert "Waiver requests" not in as_("sofia").get("/").text
