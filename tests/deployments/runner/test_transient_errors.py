"""Could not tell: tried again, then errored; never failed."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.actions.record_transient_error import get_retry_delay
from deployments.clients.cluster import Workload
from deployments.executors.kubernetes import rolling_out
from deployments.lifecycle.transitions import ROLLBACK_TIMEOUT
from deployments.tasks import sweep
from tests.deployments.scenario import NAMESPACE, abandon, run, steps_of
from tests.devkit.sandbox_cluster.support import eventually


def run_while_pods_cannot_be_read(change_request, api, kind="close", **more):
    """Carry it out; from when everything was applied on, the cluster does not say how the pods are."""
    roll_out = rolling_out.roll_out

    def away(*args):
        api.fault(kind, method="GET", path="/pods", **more)
        return roll_out(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(rolling_out, "roll_out", away)
        return run(change_request)


def its_time_is_over(deployment, by=timedelta(0)) -> None:
    deployment.give_up_at = timezone.now() - by
    deployment.save(update_fields=["give_up_at"])


def no_answers() -> int:
    return Event.objects.filter(type="deployments.no_answer").count()


def test_an_unreachable_api_server_is_tried_again_then_errored(payments, sandbox_cluster, settings):
    settings.CARRY_OUT_TRIES = 3
    change_request = payments.request()
    sandbox_cluster.kill()
    for tried in range(1, 3):
        deployment = run(change_request)
        assert (deployment.state, deployment.tries) == ("running", tried)
        assert change_request.state == "deploying"
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("errored", "errored")
    assert "did not answer 3 times in a row" in deployment.reason
    assert no_answers() == 3


def test_a_short_outage_is_outlasted(payments, api):
    change_request = payments.request()
    api.fault("error", status=503, requests=1)
    deployment = run(change_request)
    assert (deployment.state, deployment.tries) == ("running", 1)
    deployment = run(change_request)
    assert change_request.state == "deployed"
    assert deployment.tries == 0


def test_an_outage_after_the_apply_loses_nothing(payments, api):
    change_request = payments.request()
    deployment = run_while_pods_cannot_be_read(change_request, api)
    assert deployment.state == "running"
    assert ("apply", "done") in steps_of(deployment)
    api.lift()
    run(change_request)
    assert change_request.state == "deployed"
    assert Event.objects.filter(type="deployments.applied").count() == 1


@pytest.mark.parametrize("status", [401, 403])
def test_once_something_was_applied_a_refusal_of_seconds_is_outlasted(payments, api, status):
    """An API server that has just started answers so until it has read its roles."""
    change_request = payments.request()
    deployment = run_while_pods_cannot_be_read(change_request, api, "error", status=status)
    assert (deployment.state, deployment.tries) == ("running", 1)
    api.lift()
    run(change_request)
    assert change_request.state == "deployed"


def test_before_anything_was_applied_a_missing_right_is_a_no(payments, api):
    change_request = payments.request()
    api.fault("error", status=403, method="PATCH")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "does not allow the portal" in deployment.reason
    assert "Nothing was changed." in deployment.reason


def test_a_refusal_of_seconds_does_not_leave_the_failed_version_there(payments, api):
    good = payments.version()
    run(payments.request(good))
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = payments.request(bad)
    deployment = _away_when_putting_back(change_request, api, status=403)
    assert deployment.state == "running"
    api.lift()
    run(change_request)
    assert change_request.state == "failed"
    assert "What ran before was put back." in change_request.deployments.get().reason
    assert api.digests() == {good.digest}


def test_an_outage_that_the_target_allows_takes_no_healthy_release_back(payments, api, settings):
    settings.CARRY_OUT_TRIES = 1
    run(payments.request())
    version = payments.version()
    change_request = payments.request(version)
    run_while_pods_cannot_be_read(change_request, api)
    for _ in range(4):
        assert run(change_request).state == "running"
    api.lift()
    run(change_request)
    assert change_request.state == "deployed"
    assert api.digests() == {version.digest}


def test_who_comes_too_late_looks_at_what_runs_before_taking_it_back(payments, api):
    run(payments.request())
    version = payments.version()
    change_request = payments.request(version)
    its_time_is_over(run_while_pods_cannot_be_read(change_request, api))
    assert run(change_request).state == "running"
    api.lift()
    eventually(lambda: api.port.rollout(Workload(NAMESPACE, "api")).done)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.digests() == {version.digest}


def test_a_cluster_that_stays_silent_long_after_the_time_has_errored(payments, api):
    change_request = payments.request()
    its_time_is_over(run_while_pods_cannot_be_read(change_request, api), by=ROLLBACK_TIMEOUT)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("errored", "errored")
    assert "nobody can tell what runs there now" in deployment.reason


@pytest.mark.slow
def test_a_hung_api_server_is_no_answer_and_the_worker_does_not_hang(payments, api, settings):
    settings.CARRY_OUT_TRIES = 1
    change_request = payments.request()
    api.fault("hang")
    began = timezone.now()
    deployment = run(change_request)
    api.lift()
    assert deployment.state == "errored"
    assert "in time" in deployment.reason
    assert (timezone.now() - began).total_seconds() < 30


def test_the_next_try_waits_until_it_is_due(payments, api, settings):
    settings.CARRY_OUT_RETRY_SECONDS = 60
    change_request = payments.request()
    api.fault("error", status=500, requests=1)
    run(change_request)
    deployment = run(change_request)
    assert (deployment.state, deployment.tries) == ("running", 1)
    assert deployment.try_again_at > timezone.now()


def test_the_pauses_double_up_to_two_minutes(settings):
    settings.CARRY_OUT_RETRY_SECONDS = 5
    seconds = [get_retry_delay(tries).total_seconds() for tries in range(1, 8)]
    assert seconds == [5, 10, 20, 40, 80, 120, 120]


def test_no_answer_while_putting_back_errors_with_both_sentences(payments, api):
    run(payments.request())
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest, exit_code=3)
    change_request = payments.request(bad)
    its_time_is_over(_away_when_putting_back(change_request, api))
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("errored", "errored")
    assert "exit code 3" in deployment.reason
    assert "could not be put back" in deployment.reason


def _away_when_putting_back(change_request, api, status=503):
    from deployments.executors.kubernetes.images import ImagePlacement  # noqa: PLC0415 -- the seam of this test

    restore = ImagePlacement.restore

    def away(*args):
        api.fault("error", status=status, method="PATCH")
        return restore(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(ImagePlacement, "restore", away)
        return run(change_request)


def test_an_attempt_whose_time_is_over_is_given_up_at_the_next_silence(payments, api):
    change_request = payments.request()
    api.fault("error", status=503)
    deployment = run(change_request)
    its_time_is_over(deployment)
    run(change_request)
    assert change_request.state == "errored"


def test_a_stumble_of_our_own_is_no_no_of_the_clusters(payments, monkeypatch):
    change_request = payments.request()

    def stumble(*args, **more):
        raise ZeroDivisionError

    with monkeypatch.context() as patched:
        patched.setattr("deployments.executors.kubernetes.images.ImagePlacement.apply", stumble)
        with pytest.raises(ZeroDivisionError):
            run(change_request)
    deployment = change_request.deployments.get()
    assert (deployment.state, deployment.tries) == ("running", 1)
    run(change_request)
    change_request.refresh_from_db()
    assert change_request.state == "deployed"


def test_the_sweep_finds_due_tries_and_silent_workers(payments, api, monkeypatch):
    change_request = payments.request()
    api.fault("error", status=503, requests=1)
    deployment = run(change_request)
    nudged = []
    monkeypatch.setattr("deployments.tasks.enqueue_deployment", nudged.append)
    sweep()
    assert nudged == [change_request.number]
    run(change_request)
    nudged.clear()
    abandon(deployment)
    sweep()
    assert nudged == []  # it has ended
