"""Transient errors are retried, and end as errored rather than failed."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.actions.record_transient_error import get_retry_delay
from deployments.clients.cluster import Workload
from deployments.executors.kubernetes import rollout_step
from deployments.lifecycle.transitions import ROLLBACK_TIMEOUT
from deployments.tasks import sweep
from releases.changes.queue import DEPLOY_TASK
from tests.deployments.scenario import NAMESPACE, expire_lease, get_step_states, run
from tests.devkit.sandbox_cluster.support import eventually
from tests.support.broker import capture_tasks, get_keys


def run_while_pods_cannot_be_read(change_request, api, kind="close", **options):
    """Deploy while the cluster fails all pod reads after the apply step."""
    roll_out = rollout_step.roll_out

    def with_outage(*args):
        api.fault(kind, method="GET", path="/pods", **options)
        return roll_out(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(rollout_step, "roll_out", with_outage)
        return run(change_request)


def expire_deadline(deployment, by=timedelta(0)) -> None:
    deployment.give_up_at = timezone.now() - by
    deployment.save(update_fields=["give_up_at"])


def count_transient_errors() -> int:
    return Event.objects.filter(type="deployments.no_answer").count()


def test_unreachable_api_server_is_retried_then_errors(payments, sandbox_cluster, settings):
    settings.CARRY_OUT_TRIES = 3
    change_request = payments.request()
    sandbox_cluster.kill()
    for attempt in range(1, 3):
        deployment = run(change_request)
        assert (deployment.state, deployment.tries) == ("running", attempt)
        assert change_request.state == "deploying"
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("errored", "errored")
    assert "did not respond 3 times in a row" in deployment.reason
    assert count_transient_errors() == 3


def test_deployment_survives_short_outage(payments, api):
    change_request = payments.request()
    api.fault("error", status=503, requests=1)
    deployment = run(change_request)
    assert (deployment.state, deployment.tries) == ("running", 1)
    deployment = run(change_request)
    assert change_request.state == "deployed"
    assert deployment.tries == 0


def test_outage_after_apply_does_not_repeat_apply(payments, api):
    change_request = payments.request()
    deployment = run_while_pods_cannot_be_read(change_request, api)
    assert deployment.state == "running"
    assert ("apply", "done") in get_step_states(deployment)
    api.clear_faults()
    run(change_request)
    assert change_request.state == "deployed"
    assert Event.objects.filter(type="deployments.applied").count() == 1


@pytest.mark.parametrize("status", [401, 403])
def test_access_denied_after_apply_is_retried(payments, api, status):
    """A freshly started API server denies requests until it has loaded its roles."""
    change_request = payments.request()
    deployment = run_while_pods_cannot_be_read(change_request, api, "error", status=status)
    assert (deployment.state, deployment.tries) == ("running", 1)
    api.clear_faults()
    run(change_request)
    assert change_request.state == "deployed"


def test_access_denied_before_apply_fails(payments, api):
    change_request = payments.request()
    api.fault("error", status=403, method="PATCH")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "denied Gatehouse access" in deployment.reason
    assert "Nothing was changed." in deployment.reason


@pytest.mark.usefixtures("short_grace_period")
def test_access_denied_during_rollback_is_retried(deployed, api, before):
    bad = deployed.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = deployed.request(bad)
    deployment = run_with_outage_during_rollback(change_request, api, status=403)
    assert deployment.state == "running"
    api.clear_faults()
    run(change_request)
    assert change_request.state == "failed"
    assert "The previous version was restored." in change_request.deployments.get().reason
    assert api.digests() == {before.digest}


def test_outage_within_timeout_does_not_roll_back_healthy_release(deployed, api, settings):
    settings.CARRY_OUT_TRIES = 1
    version = deployed.version()
    change_request = deployed.request(version)
    run_while_pods_cannot_be_read(change_request, api)
    for _ in range(4):
        assert run(change_request).state == "running"
    api.clear_faults()
    run(change_request)
    assert change_request.state == "deployed"
    assert api.digests() == {version.digest}


def test_healthy_rollout_succeeds_when_checked_after_deadline(deployed, api):
    version = deployed.version()
    change_request = deployed.request(version)
    expire_deadline(run_while_pods_cannot_be_read(change_request, api))
    assert run(change_request).state == "running"
    api.clear_faults()
    eventually(lambda: api.port.rollout(Workload(NAMESPACE, "api")).done)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.digests() == {version.digest}


def test_outage_long_past_deadline_errors(payments, api):
    change_request = payments.request()
    expire_deadline(run_while_pods_cannot_be_read(change_request, api), by=ROLLBACK_TIMEOUT)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("errored", "errored")
    assert "its live state is unknown" in deployment.reason


@pytest.mark.slow
@pytest.mark.usefixtures("short_lease")
def test_hanging_api_server_times_out(payments, api, settings):
    settings.CARRY_OUT_TRIES = 1
    change_request = payments.request()
    api.fault("hang")
    started = timezone.now()
    deployment = run(change_request)
    api.clear_faults()
    assert deployment.state == "errored"
    assert "timed out" in deployment.reason
    assert (timezone.now() - started).total_seconds() < 30


def test_retry_waits_until_due(payments, api, settings):
    settings.CARRY_OUT_RETRY_SECONDS = 60
    change_request = payments.request()
    api.fault("error", status=500, requests=1)
    run(change_request)
    deployment = run(change_request)
    assert (deployment.state, deployment.tries) == ("running", 1)
    assert deployment.try_again_at > timezone.now()


def test_retry_delay_doubles_up_to_two_minutes(settings):
    settings.CARRY_OUT_RETRY_SECONDS = 5
    seconds = [get_retry_delay(tries).total_seconds() for tries in range(1, 8)]
    assert seconds == [5, 10, 20, 40, 80, 120, 120]


@pytest.mark.usefixtures("short_grace_period")
def test_outage_during_rollback_errors_with_both_messages(deployed, api):
    bad = deployed.version()
    api.fault("crash_loop", digest=bad.digest, exit_code=3)
    change_request = deployed.request(bad)
    expire_deadline(run_with_outage_during_rollback(change_request, api))
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("errored", "errored")
    assert "exit code 3" in deployment.reason
    assert "The rollback failed" in deployment.reason


def run_with_outage_during_rollback(change_request, api, status=503):
    from deployments.executors.kubernetes.images import ContainerWorkloadDeployer  # noqa: PLC0415 -- patched by this test

    restore = ContainerWorkloadDeployer.restore

    def with_outage(*args):
        api.fault("error", status=status, method="PATCH")
        return restore(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(ContainerWorkloadDeployer, "restore", with_outage)
        return run(change_request)


def test_transient_error_after_deadline_errors_immediately(payments, api):
    change_request = payments.request()
    api.fault("error", status=503)
    deployment = run(change_request)
    expire_deadline(deployment)
    run(change_request)
    assert change_request.state == "errored"


def test_internal_exception_is_retried(payments, monkeypatch):
    change_request = payments.request()

    def crash(*args, **options):
        raise ZeroDivisionError

    with monkeypatch.context() as patched:
        patched.setattr(
            "deployments.executors.kubernetes.images.ContainerWorkloadDeployer.apply", crash
        )
        with pytest.raises(ZeroDivisionError):
            run(change_request)
    deployment = change_request.deployments.get()
    assert (deployment.state, deployment.tries) == ("running", 1)
    run(change_request)
    change_request.refresh_from_db()
    assert change_request.state == "deployed"


def test_sweep_enqueues_due_retries_but_not_finished_deployments(payments, api):
    change_request = payments.request()
    api.fault("error", status=503, requests=1)
    deployment = run(change_request)
    with capture_tasks() as tasks:
        sweep()
    assert get_keys(tasks, DEPLOY_TASK) == [change_request.number]
    run(change_request)
    expire_lease(deployment)
    with capture_tasks() as tasks:
        sweep()
    assert get_keys(tasks, DEPLOY_TASK) == []  # the deployment has finished
