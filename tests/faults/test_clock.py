"""Evidence, memberships and tokens that expire during a wait stop counting."""

import threading
import time
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest

from tests import factories
from tests.e2e.api_client import ApiClient
from tests.releases.scenario import junit

pytestmark = pytest.mark.slow

SOON = timedelta(seconds=12)


def stamp(timestamp):
    return timestamp.isoformat().replace("+00:00", "Z")


@pytest.fixture
def mona(house, firm, django_db_blocker):
    """A second security approver whose membership expires at a given time."""

    def add_member(until):
        firm.admin.post("people/", {"username": "mona", "full_name": "Mona"})
        member = {"user": "mona", "role": "security", "expires_at": stamp(until)}
        firm.admin.post("projects/payments/members/", member)
        with django_db_blocker.unblock(), house.here():
            firm.callers["mona"] = ApiClient(house.url, factories.token(factories.person("mona")))
        return firm.mona

    return add_member


def with_evidence_until(firm, version, timestamp):
    image = firm.build("payments-api", version)
    path = f"artifact-versions/{image['id']}/evidence/"
    firm.ci.upload(path, "junit", junit())
    metrics = {"coverage": 90, "critical": 0}
    evidence = {"kind": "metrics", "document": metrics, "valid_until": stamp(timestamp)}
    firm.ci.post(path, evidence)
    release = {"version": version, "artifact_versions": [image["id"]]}
    return {**firm.ci.post("projects/payments/releases/", release), "images": [image]}


def test_queued_request_is_not_started_after_evidence_or_membership_expires(house, firm, mona):
    until = datetime.now(UTC) + SOON
    mona(until)
    release = with_evidence_until(firm, "5.0.0", until)
    stale = firm.awaiting(release)
    orphaned = firm.awaiting(firm.release("5.1.0"))
    house.kill("worker")
    firm.sign(stale, "tom", "sofia")
    firm.sign(orphaned, "tom", "mona")
    assert [house.rows.state(n) for n in (stale, orphaned)] == ["queued", "queued"]
    assert datetime.now(UTC) < until, "the machine is too slow for this test"
    time.sleep(max(0.0, (until - datetime.now(UTC)).total_seconds()) + 0.1)

    house.start("worker")
    firm.until(lambda: house.sweep() or house.rows.state(stale) == "blocked", every=0.3)
    firm.until(
        lambda: house.sweep() or house.rows.state(orphaned) == "awaiting_approval", every=0.3
    )
    for number in (stale, orphaned):
        events = house.rows.events(number)
        assert events.count("releases.approvals_voided") == 1
        assert "deployments.started" not in events
    blocking = " ".join(firm.ci.get(f"change-requests/{stale}/")["blocking"])
    assert "metrics" in blocking
    waiting = firm.ci.get(f"change-requests/{orphaned}/")
    assert [(rule["name"], rule["missing"]) for rule in waiting["rules"]] == [
        ("engineering", 0),
        ("security", 1),
    ]

    # Both requests proceed: one with new evidence and approvals, the other with another approver.
    firm.measure(release["images"][0])
    firm.until(lambda: house.rows.state(stale) == "awaiting_approval")
    firm.sign(stale, "tom", "sofia")
    firm.sign(orphaned, "sofia")
    for number in (stale, orphaned):
        assert firm.verdict(number)["decision"] == "deployed"
        assert house.rows.events(number).count("deployments.started") == 1


@pytest.mark.parametrize("how", ["expires", "is revoked"])
def test_long_poll_ends_when_token_expires_or_is_revoked(house, firm, how):
    number = firm.awaiting(firm.release(f"5.2.{len(how)}"))
    until = datetime.now(UTC) + timedelta(seconds=3 if how == "expires" else 60)
    body = {"name": how, "scopes": ["read"], "expires_at": stamp(until)}
    issued = firm.admin.post("service-accounts/ci-payments/tokens/", body)
    caller = ApiClient(house.url, issued["token"])
    if how == "is revoked":
        revoke = partial(firm.admin.post, f"tokens/{issued['id']}/revoke/", status=200)
        threading.Timer(1, revoke).start()
    started = time.monotonic()
    response = caller.get(f"change-requests/{number}/verdict/", status=401, wait=20)
    assert time.monotonic() - started < 10
    assert response["code"] == "not_authenticated"
    caller.http.close()
