"""Waiting for a rollout, a timer or an outside system occupies no worker process."""

import threading
from contextlib import suppress
from datetime import timedelta
from socketserver import BaseRequestHandler, ThreadingTCPServer

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.models import get_system_user
from deployments.actions.claim import claim_deployment
from deployments.actions.create_cluster import create_cluster
from deployments.actions.record_transient_error import MAX_RETRY_DELAY, get_retry_delay
from deployments.executors.work import poll_interval
from deployments.models import Deployment
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.deploy import run_deployment
from deployments.runner.watcher import WatcherProcess
from deployments.tasks import sweep
from releases.actions.add_quarantine import add_quarantine
from releases.actions.submit import submit
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.many_environments import add_cluster_environments, add_environments
from tests.deployments.scenario import run
from tests.support.wait import wait_for


def take_turn(change_request):
    change_request.deployments.update(try_again_at=None)
    run_deployment(change_request.number, worker="celery@one")
    return change_request.deployments.get()


@pytest.fixture
def suspended(payments, api):
    """A change request whose rollout has not started because the cluster's controllers are paused."""
    api.pause(paused=True)
    change_request = payments.request()
    deployment = take_turn(change_request)
    assert (deployment.state, deployment.lease_holder) == ("running", "")
    assert deployment.steps.get(state="running").verb == "roll_out"
    return change_request


def test_deadline_survives_resumption(suspended):
    deadline = suspended.deployments.get().give_up_at
    assert take_turn(suspended).give_up_at == deadline
    suspended.deployments.update(give_up_at=timezone.now())
    assert (
        "did not complete within the target's timeout of 600 seconds" in take_turn(suspended).reason
    )


def test_resumption_applies_nothing_and_records_no_event(suspended, api):
    events = Event.objects.count()
    api.fault("error", status=500, method="PATCH")
    assert [take_turn(suspended).tries for _ in range(3)] == [0, 0, 0]
    assert Event.objects.count() == events


def test_quarantine_stops_a_suspended_deployment(suspended):
    add_quarantine(
        suspended.release, reason="It charges cards twice.", by=factories.person("priya")
    )
    assert "is quarantined" in take_turn(suspended).reason


def test_watch_event_resumes_a_deployment_before_its_timer(suspended, api):
    suspended.deployments.update(try_again_at=timezone.now() + timedelta(hours=1))
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1))
    try:
        wait_for(
            lambda: watcher.run_once() or all(t.last_recorded for t in watcher._watched.values())
        )
        assert not Deployment.objects.abandoned().exists()
        api.pause(paused=False)
        wait_for(lambda: watcher.run_once() or Deployment.objects.abandoned().exists())
    finally:
        watcher.stop_watches()
    assert run(suspended).state == "succeeded"


def test_poll_interval_grows_with_the_wait_and_the_number_of_deployments(scenario):
    intervals = [poll_interval(timedelta(seconds=waited)).total_seconds() for waited in (0, 6, 600)]
    assert intervals == [0.2, 2, 5]
    release = scenario.create_release(scenario.version())
    for environment in add_environments(scenario, 3):
        claim_deployment(
            scenario.request(release=release, environment=environment).number, worker="celery@one"
        )
    assert poll_interval(timedelta(0)).total_seconds() == 0.3


def test_retry_backoff_is_capped_after_many_attempts(settings):
    settings.CARRY_OUT_RETRY_SECONDS = 5
    assert get_retry_delay(60) == MAX_RETRY_DELAY


def deploy_healthy_release(scenario):
    change_request = scenario.request()
    deployed = ChangeRequest.objects.filter(pk=change_request.pk, state="deployed")
    wait_for(deployed.exists, 120)


@pytest.fixture
def staging(live_worker, shared_scenario, api):
    shared_scenario.on_cluster(api.url)
    shared_scenario.bind()
    return shared_scenario


@pytest.mark.slow
def test_healthy_deployment_completes_while_slow_rollouts_outnumber_worker_processes(
    live_worker, staging, api
):
    environments = add_cluster_environments(staging, api, 2 * live_worker.concurrency + 1)
    broken = staging.version()
    api.fault("never_ready", digest=broken.digest)
    release = staging.create_release(broken)
    for environment in environments:
        staging.request(release=release, environment=environment)
    rolling_out = Deployment.objects.filter(steps__verb="roll_out", steps__state="running")
    wait_for(lambda: rolling_out.count() == len(environments), 120)
    deploy_healthy_release(staging)
    assert rolling_out.count() == len(environments)
    live_worker.kill()


@pytest.fixture
def stalled_server():
    """A server whose response never ends. It keeps sending, so no read timeout frees its callers."""
    released = threading.Event()

    class Handler(BaseRequestHandler):
        def handle(self):
            server.calls += 1
            with suppress(OSError):
                self.request.sendall(b"HTTP/1.1 200 OK\r\nX-Padding: ")
                while not released.wait(0.1):
                    self.request.sendall(b".")

    server = ThreadingTCPServer(("127.0.0.1", 0), Handler)
    server.calls, server.url = 0, f"http://127.0.0.1:{server.server_address[1]}"
    threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
    yield server
    released.set()
    server.shutdown()
    server.server_close()


@pytest.mark.slow
@pytest.mark.usefixtures("short_lease")
def test_stalled_cluster_does_not_starve_other_environments(live_worker, staging, stalled_server):
    cluster = create_cluster("stalled", server=stalled_server.url, by=get_system_user())
    release = staging.create_release(staging.version())
    for environment in add_environments(staging, 3 * live_worker.concurrency):
        staging.set_executor("kubernetes", environment, cluster=cluster, namespace=environment.name)
        staging.bind(environment=environment)
        submit(release, environment, reason="starts a dry run", by=factories.person("priya"))
    wait_for(lambda: stalled_server.calls > live_worker.concurrency, 120)
    deploy_healthy_release(staging)
    live_worker.kill()


@pytest.mark.slow
def test_stalled_check_does_not_starve_environments_on_the_same_cluster(
    live_worker, staging, api, stalled_server
):
    check = {"kind": "http", "address": stalled_server.url, "minutes": 0}
    environments = add_cluster_environments(staging, api, 2 * live_worker.concurrency + 1)
    release = staging.create_release(staging.version())
    for environment in environments:
        staging.on_cluster(api.url, environment, namespace=environment.name, checks=[check])
        staging.request(release=release, environment=environment)
    checking = Deployment.objects.filter(steps__title__startswith="Check", steps__state="running")
    wait_for(lambda: checking.count() == len(environments), 120)
    deploy_healthy_release(staging)
    assert checking.count() == len(environments)
    live_worker.kill()


@pytest.mark.slow
@pytest.mark.usefixtures("short_lease")
def test_worker_killed_while_a_deployment_is_suspended_loses_only_the_timer(
    live_worker, staging, api
):
    api.pause(paused=True)
    change_request = staging.request()
    wait_for(Deployment.objects.suspended().exists, every=0.02)
    live_worker.kill()
    api.pause(paused=False)
    live_worker.start()
    wait_for(lambda: sweep() or change_request.deployments.get().is_finished, 60, every=0.5)
    assert change_request.deployments.get().state == "succeeded"
    assert Event.objects.filter(type="deployments.applied").count() == 1
