"""When a worker is killed, another one finishes the deployment. Only idempotent applies repeat."""

import pytest

pytestmark = pytest.mark.slow

AT_MOST_ONCE = (
    "releases.queued",
    "releases.deploying",
    "deployments.started",
    "deployments.putting_back",
    "deployments.succeeded",
    "deployments.failed",
    "deployments.errored",
    "releases.verifying",
    "releases.deployed",
    "releases.failed",
    "releases.errored",
)


def approve(company, number, digest):
    payload = {"statement_digest": digest, "comment": "read it"}
    company.sofia.post(f"change-requests/{number}/approve/", payload, status=200)


def step_states(stack, number, verb):
    return stack.rows.all(
        "SELECT s.state FROM deployments_deploymentstep s JOIN deployments_deployment d "
        "ON d.id = s.deployment_id WHERE d.change_request_id = %s AND s.verb = %s ORDER BY position",
        number,
        verb,
    )


def is_leased(stack, number):
    return stack.rows.one(
        "SELECT lease_holder <> '' FROM deployments_deployment WHERE change_request_id = %s", number
    )


def kill_when(stack, company, number, condition):
    """Kill the worker while it holds the lease and the condition is true."""

    def caught():
        if condition() and is_leased(stack, number):
            stack.freeze("worker")
            if condition() and is_leased(stack, number):
                return True
            stack.thaw("worker")
        stack.sweep()  # the moment may have been missed, so trigger another turn
        return False

    company.until(caught, every=0.05)
    stack.kill("worker")


def finished_by_another(stack, company, number, state):
    """Start another worker, sweep until the request reaches the state and return its event types."""
    company.clear_faults()
    company.resume_rollouts()
    stack.start("worker")
    company.until(lambda: stack.sweep() or stack.rows.state(number) == state, every=0.5)
    events = stack.rows.events(number)
    for event in AT_MOST_ONCE:
        assert events.count(event) <= 1, event
    assert events.count("deployments.taken_over") == 1
    return events


def test_worker_killed_between_claim_and_apply(stack, company, make_pending_request):
    number, digest = make_pending_request("3.0.0")
    company.fault("hang", method="GET", path="/deployments/")
    approve(company, number, digest)
    kill_when(stack, company, number, lambda: step_states(stack, number, "plan") == [("running",)])
    events = finished_by_another(stack, company, number, "deployed")
    assert events.count("deployments.applied") == 2
    assert events.count("deployments.succeeded") == 1


def test_worker_killed_during_apply(stack, company, make_pending_request):
    """One workload is applied, and the second apply is in flight with an unknown outcome."""
    number, digest = make_pending_request("3.1.0")
    company.fault("slow", method="PATCH", delay=0.7)
    approve(company, number, digest)
    half = [("done",), ("running",)]
    kill_when(stack, company, number, lambda: step_states(stack, number, "apply") == half)
    events = finished_by_another(stack, company, number, "deployed")
    assert events.count("deployments.applied") == 2, "once per workload"
    assert company.running("payments-staging") == company.digests_of("3.1.0")


def test_worker_killed_repeatedly_between_apply_and_verify(stack, company, make_pending_request):
    number, digest = make_pending_request("3.2.0")
    company.pause_rollouts()
    approve(company, number, digest)
    company.until(lambda: stack.rows.events(number).count("deployments.applied") == 2)
    for killed in (1, 2):
        company.fault(
            "slow", method="GET", delay=0.3
        )  # between two turns, no worker holds the lease
        kill_when(stack, company, number, lambda: True)
        company.clear_faults()
        stack.start("worker")
        company.until(
            lambda n=killed: (
                stack.sweep() or stack.rows.events(number).count("deployments.taken_over") == n
            ),
            every=0.5,
        )
    company.resume_rollouts()
    assert company.verdict(number)["decision"] == "deployed"
    events = stack.rows.events(number)
    for event in AT_MOST_ONCE:
        assert events.count(event) <= 1, event
    assert events.count("deployments.applied") == events.count("deployments.verified") == 2
    assert company.running("payments-staging") == company.digests_of("3.2.0")


def test_worker_killed_during_rollback(stack, company, make_pending_request):
    good, digest = make_pending_request("3.3.0")
    approve(company, good, digest)
    assert company.verdict(good)["decision"] == "deployed"
    number, digest = make_pending_request("3.4.0", fault="broken-crash-")
    company.pause_rollouts()
    approve(company, number, digest)
    company.until(lambda: stack.rows.events(number).count("deployments.applied") == 2)
    company.fault("hang", method="PATCH")
    company.resume_rollouts()
    kill_when(
        stack, company, number, lambda: ("running",) in step_states(stack, number, "put_back")
    )
    events = finished_by_another(stack, company, number, "failed")
    assert events.count("deployments.putting_back") == 1
    assert events.count("deployments.put_back") == 2
    assert "deployments.succeeded" not in events
    company.until(lambda: company.running("payments-staging") == company.digests_of("3.3.0"))
