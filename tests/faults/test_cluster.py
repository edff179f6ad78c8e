"""Cluster faults end as errored when the outcome is unknown, and as failed when it is known."""

import pytest

from tests.support.timeouts import SHORT_LEASE_SECONDS

pytestmark = pytest.mark.slow

FINAL_EVENTS = {"deployments.succeeded", "deployments.failed", "deployments.errored"}


def approve(company, number, digest):
    payload = {"statement_digest": digest, "comment": "read it"}
    company.sofia.post(f"change-requests/{number}/approve/", payload, status=200)


def sweep_until(stack, company, number, state):
    """Sweep until the request reaches the state, and assert that the deployment ended once."""
    company.until(lambda: stack.sweep() or stack.rows.state(number) == state, every=0.3)
    events = stack.rows.events(number)
    assert [event for event in events if event in FINAL_EVENTS] == [
        {"deployed": "deployments.succeeded"}.get(state, f"deployments.{state}")
    ]
    assert events.count("deployments.started") == 1
    return events


def wait_until_applied(stack, company, number):
    """Sweep until both workloads are applied. A task message can be lost (docs/adr/0006)."""
    company.until(
        lambda: stack.sweep() or stack.rows.events(number).count("deployments.applied") == 2,
        every=0.3,
    )


@pytest.fixture
def before(stack, company, make_pending_request):
    """Return a function that deploys a version and returns its digests."""

    def deploy(version):
        number, digest = make_pending_request(version)
        approve(company, number, digest)
        sweep_until(stack, company, number, "deployed")
        return company.digests_of(version)

    return deploy


def test_deployment_completes_after_cluster_restarts_during_rollout(
    stack, company, make_pending_request
):
    number, digest = make_pending_request("4.0.0")
    company.pause_rollouts()
    approve(company, number, digest)
    wait_until_applied(stack, company, number)
    stack.kill("cluster")
    company.until(lambda: stack.sweep() or "deployments.no_answer" in stack.rows.events(number))
    stack.start("cluster")
    events = sweep_until(stack, company, number, "deployed")
    assert events.count("deployments.applied") == 2
    assert company.running("payments-staging") == company.digests_of("4.0.0")


def test_permanent_cluster_outage_errors_and_previous_version_keeps_running(
    stack, company, make_pending_request, before
):
    running = before("4.1.0")
    number, digest = make_pending_request("4.1.1")
    company.pause_rollouts()
    approve(company, number, digest)
    wait_until_applied(stack, company, number)
    stack.kill("cluster")
    stack.rows.expire_deployment(number)
    events = sweep_until(stack, company, number, "errored")
    assert "releases.failed" not in events
    verdict = company.ci.get(f"change-requests/{number}/verdict/")
    assert verdict["decision"] == "failed"
    assert "its live state is unknown" in " ".join(verdict["reasons"])
    stack.start("cluster")
    assert running <= company.running("payments-staging")


@pytest.mark.parametrize(
    "fault",
    [
        {"kind": "error", "status": 500},
        {"kind": "error", "status": 429},
        {"kind": "close"},
    ],
    ids=["500", "429", "connection closed"],
)
def test_transient_cluster_errors_end_as_errored(stack, company, make_pending_request, fault):
    number, digest = make_pending_request(f"4.2.{fault.get('status', 0)}")
    company.fault(**fault)
    approve(company, number, digest)
    events = sweep_until(stack, company, number, "errored")
    assert events.count("deployments.no_answer") > 1, "the call was retried"
    assert "deployments.applied" not in events


def test_deployment_survives_expired_resource_version(stack, company, make_pending_request):
    """The API server returns 410 when a resource version is too old."""
    number, digest = make_pending_request("4.3.0")
    company.pause_rollouts()
    approve(company, number, digest)
    wait_until_applied(stack, company, number)
    company.fault("error", status=410, method="GET", requests=3)
    company.resume_rollouts()
    events = sweep_until(stack, company, number, "deployed")
    assert events.count("deployments.applied") == 2


def test_deployment_waits_for_slow_cluster(stack, company, make_pending_request):
    number, digest = make_pending_request("4.4.0")
    company.fault("slow", delay=SHORT_LEASE_SECONDS / 10)
    approve(company, number, digest)
    events = sweep_until(stack, company, number, "deployed")
    assert "deployments.taken_over" not in events, "the lease was renewed during the wait"


def test_crash_after_transient_error_ends_as_failed(stack, company, make_pending_request, before):
    running = before("4.5.0")
    number, digest = make_pending_request("4.5.1", fault="broken-crash-")
    company.fault("error", status=503, requests=2)
    approve(company, number, digest)
    events = sweep_until(stack, company, number, "failed")
    assert "deployments.no_answer" in events
    assert "releases.errored" not in events
    company.until(lambda: company.running("payments-staging") == running)
