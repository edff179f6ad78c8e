"""Evidence, memberships and tokens that expire during a wait stop counting."""

from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import psycopg
import pytest

from tests import factories
from tests.e2e.api_client import ApiClient
from tests.releases.scenario import junit
from tests.support.full_stack import DATABASE

pytestmark = pytest.mark.slow


def stamp(timestamp):
    return timestamp.isoformat().replace("+00:00", "Z")


def expire_token(stack, pk):
    stack.rows.one("UPDATE catalog_apitoken SET expires_at = now() WHERE id = %s RETURNING id", pk)


def move_to_present(stack, timestamp):
    """Make everything that was to happen at the given time due now. No trigger notices the change."""
    with psycopg.connect(stack.postgres.url("postgres", DATABASE)) as connection:
        connection.execute("SET session_replication_role = replica")
        for table, column in (
            ("releases_evidence", "valid_until"),
            ("catalog_membership", "expires_at"),
            ("releases_changerequest", "check_again_at"),
        ):
            statement = f"UPDATE {table} SET {column} = now() WHERE {column} = %s"  # noqa: S608 -- constants
            connection.execute(statement, [timestamp])


@pytest.fixture
def mona(stack, company, django_db_blocker):
    """A second security approver whose membership expires at a given time."""

    def add_member(until):
        company.admin.post("people/", {"username": "mona", "full_name": "Mona"})
        member = {"user": "mona", "role": "security", "expires_at": stamp(until)}
        company.admin.post("projects/payments/members/", member)
        with django_db_blocker.unblock(), stack.activated():
            company.callers["mona"] = ApiClient(
                stack.url, factories.token(factories.person("mona"))
            )
        return company.mona

    return add_member


def with_evidence_until(company, version, timestamp):
    image = company.build("payments-api", version)
    path = f"artifact-versions/{image['id']}/evidence/"
    company.ci.upload(path, "junit", junit())
    metrics = {"coverage": 90, "critical": 0}
    evidence = {"kind": "metrics", "document": metrics, "valid_until": stamp(timestamp)}
    company.ci.post(path, evidence)
    release = {"version": version, "artifact_versions": [image["id"]]}
    return {**company.ci.post("projects/payments/releases/", release), "images": [image]}


def test_queued_request_is_not_started_after_evidence_or_membership_expires(stack, company, mona):
    until = datetime.now(UTC) + timedelta(hours=1)
    mona(until)
    release = with_evidence_until(company, "5.0.0", until)
    stale = company.awaiting(release)
    orphaned = company.awaiting(company.release("5.1.0"))
    stack.kill("worker")
    company.approve(stale, "tom", "sofia")
    company.approve(orphaned, "tom", "mona")
    assert [stack.rows.state(n) for n in (stale, orphaned)] == ["queued", "queued"]
    move_to_present(stack, until)

    stack.start("worker")
    company.until(lambda: stack.sweep() or stack.rows.state(stale) == "blocked", every=0.3)
    company.until(
        lambda: stack.sweep() or stack.rows.state(orphaned) == "awaiting_approval", every=0.3
    )
    for number in (stale, orphaned):
        events = stack.rows.events(number)
        assert events.count("releases.approvals_voided") == 1
        assert "deployments.started" not in events
    blocking = " ".join(company.ci.get(f"change-requests/{stale}/")["blocking"])
    assert "metrics" in blocking
    waiting = company.ci.get(f"change-requests/{orphaned}/")
    assert [(rule["name"], rule["missing"]) for rule in waiting["rules"]] == [
        ("engineering", 0),
        ("security", 1),
    ]

    # Both requests proceed: one with new evidence and approvals, the other with another approver.
    company.measure(release["images"][0])
    company.until(lambda: stack.rows.state(stale) == "awaiting_approval")
    company.approve(stale, "tom", "sofia")
    company.approve(orphaned, "sofia")
    for number in (stale, orphaned):
        assert company.verdict(number)["decision"] == "deployed"
        assert stack.rows.events(number).count("deployments.started") == 1


@pytest.mark.parametrize("how", ["expires", "is revoked"])
def test_long_poll_ends_when_token_expires_or_is_revoked(stack, company, how):
    number = company.awaiting(company.release(f"5.2.{len(how)}"))
    until = datetime.now(UTC) + timedelta(hours=1)
    body = {"name": how, "scopes": ["read"], "expires_at": stamp(until)}
    issued = company.admin.post("service-accounts/ci-payments/tokens/", body)
    caller = ApiClient(stack.url, issued["token"])
    last_used = "SELECT last_used_at FROM catalog_apitoken WHERE id = %s"
    with ThreadPoolExecutor() as threads:
        poll = threads.submit(caller.get, f"change-requests/{number}/verdict/", status=401, wait=20)
        company.until(lambda: stack.rows.one(last_used, issued["id"]))  # the poll has authenticated
        if how == "is revoked":
            company.admin.post(f"tokens/{issued['id']}/revoke/", status=200)
        else:
            expire_token(stack, issued["id"])
        response = poll.result(timeout=10)
    assert response["code"] == "not_authenticated"
    caller.http.close()
