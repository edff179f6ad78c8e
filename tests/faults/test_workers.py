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


def approve(firm, number, digest):
    payload = {"statement_digest": digest, "comment": "read it"}
    firm.sofia.post(f"change-requests/{number}/approve/", payload, status=200)


def step_states(house, number, verb):
    return house.rows.all(
        "SELECT s.state FROM deployments_deploymentstep s JOIN deployments_deployment d "
        "ON d.id = s.deployment_id WHERE d.change_request_id = %s AND s.verb = %s ORDER BY position",
        number,
        verb,
    )


def is_leased(house, number):
    return house.rows.one(
        "SELECT lease_holder <> '' FROM deployments_deployment WHERE change_request_id = %s", number
    )


def kill_when(house, firm, number, condition):
    """Kill the worker while it holds the lease and the condition is true."""

    def caught():
        if condition() and is_leased(house, number):
            house.freeze("worker")
            if condition() and is_leased(house, number):
                return True
            house.thaw("worker")
        house.sweep()  # the moment may have been missed, so trigger another turn
        return False

    firm.until(caught, every=0.05)
    house.kill("worker")


def finished_by_another(house, firm, number, state):
    """Start another worker, sweep until the request reaches the state and return its event types."""
    firm.lift()
    firm.resume_rollouts()
    house.start("worker")
    firm.until(lambda: house.sweep() or house.rows.state(number) == state, every=0.5)
    events = house.rows.events(number)
    for event in AT_MOST_ONCE:
        assert events.count(event) <= 1, event
    assert events.count("deployments.taken_over") == 1
    return events


def test_worker_killed_between_claim_and_apply(house, firm, almost):
    number, digest = almost("3.0.0")
    firm.fault("hang", method="GET", path="/deployments/")
    approve(firm, number, digest)
    kill_when(house, firm, number, lambda: step_states(house, number, "plan") == [("running",)])
    events = finished_by_another(house, firm, number, "deployed")
    assert events.count("deployments.applied") == 2
    assert events.count("deployments.succeeded") == 1


def test_worker_killed_during_apply(house, firm, almost):
    """One workload is applied, and the second apply is in flight with an unknown outcome."""
    number, digest = almost("3.1.0")
    firm.fault("slow", method="PATCH", delay=0.7)
    approve(firm, number, digest)
    half = [("done",), ("running",)]
    kill_when(house, firm, number, lambda: step_states(house, number, "apply") == half)
    events = finished_by_another(house, firm, number, "deployed")
    assert events.count("deployments.applied") == 2, "once per workload"
    assert firm.running("payments-staging") == firm.digests_of("3.1.0")


def test_worker_killed_repeatedly_between_apply_and_verify(house, firm, almost):
    number, digest = almost("3.2.0")
    firm.pause_rollouts()
    approve(firm, number, digest)
    firm.until(lambda: house.rows.events(number).count("deployments.applied") == 2)
    for killed in (1, 2):
        firm.fault("slow", method="GET", delay=0.3)  # between two turns, no worker holds the lease
        kill_when(house, firm, number, lambda: True)
        firm.lift()
        house.start("worker")
        firm.until(
            lambda n=killed: (
                house.sweep() or house.rows.events(number).count("deployments.taken_over") == n
            ),
            every=0.5,
        )
    firm.resume_rollouts()
    assert firm.verdict(number)["decision"] == "deployed"
    events = house.rows.events(number)
    for event in AT_MOST_ONCE:
        assert events.count(event) <= 1, event
    assert events.count("deployments.applied") == events.count("deployments.verified") == 2
    assert firm.running("payments-staging") == firm.digests_of("3.2.0")


def test_worker_killed_during_rollback(house, firm, almost):
    good, digest = almost("3.3.0")
    approve(firm, good, digest)
    assert firm.verdict(good)["decision"] == "deployed"
    number, digest = almost("3.4.0", fault="broken-crash-")
    firm.pause_rollouts()
    approve(firm, number, digest)
    firm.until(lambda: house.rows.events(number).count("deployments.applied") == 2)
    firm.fault("hang", method="PATCH")
    firm.resume_rollouts()
    kill_when(house, firm, number, lambda: ("running",) in step_states(house, number, "put_back"))
    events = finished_by_another(house, firm, number, "failed")
    assert events.count("deployments.putting_back") == 1
    assert events.count("deployments.put_back") == 2
    assert "deployments.succeeded" not in events
    firm.until(lambda: firm.running("payments-staging") == firm.digests_of("3.3.0"))
