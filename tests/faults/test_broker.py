"""Requests do not wait for a dead or hung broker, and the sweep recovers lost messages."""

import time
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", autouse=True)
def _restart_web_afterward(_stack):
    """Restart the web process, which enqueues nothing for a few seconds after an outage.

    The tests of the next module rely on enqueued tasks.
    """
    yield
    _stack.kill("web")
    _stack.start("web")


MAX_BLOCKED_SECONDS = 4.0
"""The broker client's usual socket timeout would be 30 seconds."""


def approve(company, number, digest):
    payload = {"statement_digest": digest, "comment": "read it"}
    return company.sofia.post(f"change-requests/{number}/approve/", payload, status=200)


def read_busy_seconds():
    """Return how long each thread of this process and its servers has run or waited for a CPU."""
    seconds = {}
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with suppress(OSError):  # the process has exited
            for path in Path(f"/proc/{process.pid}/task").glob("*/schedstat"):
                seconds[path] = sum(map(int, path.read_text().split()[:2])) / 1e9
    return seconds


def seconds_blocked(call):
    """Return how long the call waits for timeouts. A busy machine does not add to this."""
    before, started = read_busy_seconds(), time.monotonic()
    call()
    elapsed = time.monotonic() - started
    return elapsed - sum(busy - before.get(key, 0) for key, busy in read_busy_seconds().items())


def assert_deployed_once(stack, company, number):
    verdict = company.verdict(number)
    assert verdict["decision"] == "deployed", verdict
    events = stack.rows.events(number)
    for event_type in ("releases.queued", "releases.deploying", "deployments.started"):
        assert events.count(event_type) == 1
    assert events.count("deployments.applied") == 2  # one for each workload
    assert events.count("deployments.succeeded") == events.count("releases.deployed") == 1


@pytest.mark.parametrize("how", ["kill", "freeze"])
def test_approvals_work_during_broker_outage_and_beat_recovers_queue(
    stack, company, make_pending_request, how
):
    number, digest = make_pending_request(f"1.0.0-{how}")
    getattr(stack, how)("valkey")
    assert seconds_blocked(lambda: approve(company, number, digest)) < 2 * MAX_BLOCKED_SECONDS
    assert (
        seconds_blocked(lambda: company.sofia.get(f"change-requests/{number}/"))
        < MAX_BLOCKED_SECONDS
    )
    assert seconds_blocked(lambda: company.page("priya", "/")) < 2 * MAX_BLOCKED_SECONDS
    assert stack.rows.state(number) == "queued"
    ready = company.sofia.http.get(f"{stack.url}/readyz")
    assert (ready.status_code, ready.json()["parts"]["broker"]) == (503, "not responding")
    stack.thaw("valkey")
    stack.start("valkey", "beat")
    assert_deployed_once(stack, company, number)


def test_hung_broker_delays_request_only_once(stack, company):
    """One report affects several change requests. Each is flagged in its row instead of enqueued."""
    release = company.release("1.1.0", metrics=False)
    numbers = [company.submit(release, name)["number"] for name in ("staging", "production")]
    stack.freeze("valkey")
    assert seconds_blocked(lambda: company.measure(release["images"][0])) < 2 * MAX_BLOCKED_SECONDS
    company.measure(release["images"][1])
    stack.thaw("valkey")
    stack.sweep()
    company.until(lambda: stack.rows.state(numbers[0]) == "awaiting_approval")


def test_sweep_recovers_flushed_queue(stack, company, make_pending_request):
    number, digest = make_pending_request("1.2.0")
    stack.kill("worker")
    approve(company, number, digest)
    stack.send(
        "deployments.carry_out", number
    )  # in case the web process still considers the broker unavailable
    assert stack.broker.llen("carry_out") in {1, 2}, "the task is queued"
    stack.broker.flushall()
    stack.start("worker")
    assert stack.rows.state(number) == "queued"
    stack.sweep()
    assert_deployed_once(stack, company, number)


def test_deployment_survives_broker_restart_with_data_loss(stack, company, make_pending_request):
    number, digest = make_pending_request("1.3.0")
    company.pause_rollouts()
    approve(company, number, digest)
    stack.send(
        "deployments.carry_out", number
    )  # in case the web process still considers the broker unavailable
    company.until(lambda: "deployments.applied" in stack.rows.events(number))
    stack.kill("valkey")
    for file in (stack.valkey.data / "appendonlydir").glob("*"):
        file.unlink()
    stack.start("valkey")
    company.resume_rollouts()
    # The message for the next step may have been among the lost ones.
    company.until(lambda: stack.sweep() or stack.rows.state(number) == "deployed", every=0.3)
    assert_deployed_once(stack, company, number)
    # The worker must also take the next task. Celery 5.7.0 exited when its current task finished.
    number, digest = make_pending_request("1.3.1")
    approve(company, number, digest)
    company.until(lambda: stack.sweep() or stack.rows.state(number) == "deployed", every=0.3)
    assert stack.alive("worker")


def test_duplicate_tasks_on_two_workers_create_one_deployment(stack, company, make_pending_request):
    number, digest = make_pending_request("1.4.0")
    stack.start("another")
    approve(company, number, digest)
    for _ in range(20):
        stack.send("deployments.carry_out", number)
    assert_deployed_once(stack, company, number)
    company.until(lambda: stack.broker.llen("carry_out") == 0)
    assert stack.rows.events(number).count("deployments.started") == 1
    assert stack.rows.one(
        "SELECT count(*) FROM deployments_deployment WHERE change_request_id = %s", number
    ) == 1  # fmt: skip
