"""Concurrent approvals, double clicks and withdrawals over HTTP with real threads."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

pytestmark = pytest.mark.slow


def run_concurrently(*calls):
    """Make the calls concurrently and return their responses in order."""
    barrier = threading.Barrier(len(calls))

    def run(call):
        barrier.wait(30)
        return call()

    with ThreadPoolExecutor(len(calls)) as threads:
        return list(threads.map(run, calls))


@pytest.fixture
def waiting(company):
    """Return a function that creates a request needing two approvals, as (number, statement digest)."""

    def create(version):
        number = company.awaiting(company.release(version))
        return number, company.ci.get(f"change-requests/{number}/")["statement_digest"]

    return create


def decision_call(caller, number, digest, action="approve", **headers):
    payload = {"statement_digest": digest, "comment": "read it"}
    return lambda: caller.http.post(
        f"change-requests/{number}/{action}/", json=payload, headers=headers
    )


def approvers_of(company, number):
    document = company.ci.get(f"change-requests/{number}/")
    return sorted(approval["person"]["username"] for approval in document["approvals"])


@pytest.mark.parametrize("turn", range(3))
def test_concurrent_approvals_queue_request_once(stack, company, waiting, turn):
    number, digest = waiting(f"8.0.{turn}")
    responses = run_concurrently(
        *(decision_call(caller, number, digest) for caller in (company.tom, company.sofia))
    )
    assert [response.status_code for response in responses] == [200, 200]
    assert company.verdict(number)["decision"] == "deployed"
    events = stack.rows.events(number)
    assert events.count("releases.approved") == 2
    assert events.count("releases.all_rules_met") == events.count("releases.queued") == 1
    assert events.count("deployments.started") == 1
    assert approvers_of(company, number) == ["sofia", "tom"]


def test_double_click_approves_once_and_returns_conflict(stack, company, waiting):
    number, digest = waiting("8.1.0")
    responses = run_concurrently(*[decision_call(company.tom, number, digest)] * 4)
    assert sorted(response.status_code for response in responses) == [200, 409, 409, 409]
    codes = {response.json()["code"] for response in responses if response.status_code == 409}
    assert codes == {"already_decided"}
    assert stack.rows.events(number).count("releases.approved") == 1
    assert approvers_of(company, number) == ["tom"]
    decision_call(company.ci, number, digest, "withdraw")


def test_double_click_with_idempotency_key_replays_response(stack, company, waiting):
    number, digest = waiting("8.2.0")
    click = decision_call(company.tom, number, digest, **{"Idempotency-Key": f"click-{number}"})
    responses = run_concurrently(*[click] * 4)
    assert {response.status_code for response in responses} <= {200, 409}
    assert 200 in {response.status_code for response in responses}
    codes = [response.json()["code"] for response in responses if response.status_code == 409]
    assert set(codes) <= {"still_in_progress"}
    later = click()
    assert (later.status_code, later.headers["idempotency-replayed"]) == (200, "true")
    bodies = [response.content for response in responses if response.status_code == 200]
    assert set(bodies) == {later.content}
    assert stack.rows.events(number).count("releases.approved") == 1


@pytest.mark.parametrize("turn", range(3))
def test_final_approval_races_with_withdrawal(stack, company, waiting, turn):
    number, digest = waiting(f"8.3.{turn}")
    company.approve(number, "tom")
    withdraw = lambda: company.ci.http.post(  # noqa: E731 -- passed to run_concurrently
        f"change-requests/{number}/withdraw/", json={"comment": "not today"}
    )
    approval, withdrawal = run_concurrently(decision_call(company.sofia, number, digest), withdraw)
    assert {approval.status_code, withdrawal.status_code} <= {200, 409}
    verdict = company.verdict(number)
    events = stack.rows.events(number)
    if withdrawal.status_code == 200:
        assert verdict["state"] == "withdrawn"
        assert not {"deployments.started", "releases.deploying"} & set(events)
        assert events[-1] == "releases.withdrawn"
    else:
        assert verdict["decision"] == "deployed"
        assert "releases.withdrawn" not in events
    assert events.count("releases.approved") == (2 if approval.status_code == 200 else 1)


def test_final_approval_races_with_rejection(stack, company, waiting):
    number, digest = waiting("8.4.0")
    company.approve(number, "tom")
    _, rejection = run_concurrently(
        decision_call(company.sofia, number, digest),
        decision_call(company.tom, number, digest, "reject"),
    )
    verdict = company.verdict(number)
    if rejection.status_code == 200:
        assert (verdict["decision"], verdict["state"]) == ("rejected", "rejected")
        assert "deployments.started" not in stack.rows.events(number)
    else:
        assert (rejection.status_code, verdict["decision"]) == (409, "deployed")
