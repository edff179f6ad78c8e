"""Deployments with a real Celery worker that can be killed at any point."""

import os
import signal

import pytest
from django.db import connection

from audit.models import Event
from catalog.workers.enqueue import suppress_tasks
from deployments.models import Deployment, DeploymentStep
from deployments.tasks import sweep
from tests.deployments.scenario import expire_lease
from tests.support import database
from tests.support.wait import wait_for
from tests.support.worker import empty_queues

pytestmark = pytest.mark.slow


@pytest.fixture
def payments(shared_scenario, api):
    shared_scenario.on_cluster(api.url)
    shared_scenario.bind()
    return shared_scenario


def state_of(change_request) -> str:
    change_request.refresh_from_db()
    return change_request.state


def sweep_until(change_request, state: str, seconds: float = 60) -> None:
    """Run the periodic sweep until the change request reaches the state."""

    def reached_state():
        sweep()
        return state_of(change_request) == state

    wait_for(reached_state, seconds, every=0.5)


def take_over(worker, change_request) -> None:
    """Start another worker, and sweep until it has completed the dead worker's deployment.

    No sweep runs while the new worker holds the lease, which can expire on a busy machine.
    """
    dead = change_request.deployments.get()
    held = change_request.deployments.exclude(lease_holder__in=["", dead.lease_holder])
    expire_lease(dead)
    worker.start()

    def is_deployed():
        if not held.exists():
            sweep()
        return state_of(change_request) == "deployed"

    wait_for(is_deployed, 120, every=0.5)


def is_applied() -> bool:
    return Event.objects.filter(type="deployments.applied").exists()


def kill_during_a_turn(worker, api) -> None:
    """Kill the worker while it holds the lease: the cluster hangs, so the turn cannot end."""
    api.fault("hang", method="GET")
    leased = Deployment.objects.unfinished().exclude(lease_holder="")

    def is_frozen_in_a_turn():
        sweep()
        if leased.exists():
            worker.signal_all(signal.SIGSTOP)
            if leased.exists():
                return True
            worker.signal_all(signal.SIGCONT)
        return False

    wait_for(is_frozen_in_a_turn)
    worker.kill()
    api.clear_faults()


def test_worker_deploys_queued_request(live_worker, payments, api):
    version = payments.version()
    change_request = payments.request(version)
    wait_for(lambda: state_of(change_request) == "deployed")
    assert api.digests() == {version.digest}


def test_deployment_resumes_when_worker_is_killed_after_apply(live_worker, payments, api):
    api.pause(paused=True)  # the rollout makes no progress
    version = payments.version()
    change_request = payments.request(version)
    wait_for(is_applied)
    kill_during_a_turn(live_worker, api)
    api.pause(paused=False)
    take_over(live_worker, change_request)
    assert api.digests() == {version.digest}
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types.count("deployments.taken_over") == 1
    assert types.count("deployments.applied") == 1
    assert types.count("deployments.verified") == 1
    assert types.count("releases.deployed") == 1
    assert Deployment.objects.get().state == "succeeded"


@pytest.fixture
def bundled(live_worker, shared_scenario, api):
    """A deployed image and model. New models go through two canary steps."""
    shared_scenario.on_cluster(api.url)
    shared_scenario.bind()
    shared_scenario.bind_model(canary_percents=[10, 50], canary_hold_seconds=2)
    first = shared_scenario.request(shared_scenario.version(), shared_scenario.model())
    sweep_until(first, "deployed")
    return shared_scenario


def assert_completed_once(change_request) -> list[str]:
    """Assert that another worker took over and nothing was repeated. Return the event types."""
    stream = Event.objects.filter(stream=f"change-request/{change_request.number}")
    types = list(stream.values_list("type", flat=True))
    assert types.count("deployments.applied") == types.count("deployments.verified") == 2
    for event_type in ("taken_over", "promoted", "started", "succeeded"):
        assert types.count(f"deployments.{event_type}") == 1, event_type
    assert types.count("releases.deployed") == 1
    return types


def test_canary_is_promoted_after_worker_is_killed(live_worker, bundled, api):
    image, model = bundled.version(), bundled.model()
    change_request = bundled.request(image, model)
    canary_step = DeploymentStep.objects.filter(
        verb="shift", sentence__startswith="Routing 10% of the traffic"
    )
    wait_for(lambda: canary_step.filter(deployment__change_request=change_request.number).exists())
    kill_during_a_turn(live_worker, api)
    take_over(live_worker, change_request)
    assert assert_completed_once(change_request).count("deployments.shifted") == 2
    assert api.serves() == {model.uri}
    assert api.digests() == {image.digest}
    assert "canary" not in api.service()["spec"]


def test_bundle_completes_after_worker_is_killed(live_worker, bundled, api):
    image, model = bundled.version(), bundled.model()
    api.pause(paused=True)  # both are applied, but neither makes progress
    change_request = bundled.request(image, model)
    events = Event.objects.filter(stream=f"change-request/{change_request.number}")
    wait_for(lambda: events.filter(type="deployments.applied").count() == 2)
    kill_during_a_turn(live_worker, api)
    api.pause(paused=False)
    take_over(live_worker, change_request)
    assert_completed_once(change_request)
    assert api.serves() == {model.uri}
    assert api.digests() == {image.digest}


def test_stopping_worker_releases_its_lease(live_worker, payments, api):
    api.pause(paused=True)
    change_request = payments.request()
    wait_for(is_applied)
    worker = live_worker.alive[0]
    os.kill(worker.pid, signal.SIGQUIT)  # what SIGTERM means with REMAP_SIGTERM: soft shutdown
    worker.wait(30)
    deployment = Deployment.objects.get()
    assert deployment.lease_holder == ""
    api.pause(paused=False)
    live_worker.start()
    wait_for(lambda: state_of(change_request) == "deployed")
    assert not Event.objects.filter(type="deployments.taken_over").exists()


def test_sweep_recovers_message_that_was_never_sent(live_worker, payments):
    with suppress_tasks():
        change_request = payments.request()
    assert state_of(change_request) == "queued"
    sweep_until(change_request, "deployed")


def test_sweep_recovers_message_lost_by_broker(live_worker, payments):
    live_worker.kill()
    change_request = payments.request()  # its message waits in the broker
    empty_queues()
    live_worker.start()
    assert state_of(change_request) == "queued"
    sweep_until(change_request, "deployed")


def test_deployment_survives_dropped_database_connections(live_worker, payments, api):
    api.pause(paused=True)
    version = payments.version()
    change_request = payments.request(version)
    wait_for(is_applied)
    drop_connections()
    api.pause(paused=False)
    sweep_until(change_request, "deployed")
    assert api.digests() == {version.digest}
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types.count("deployments.applied") == 1
    assert types.count("releases.deployed") == 1


def drop_connections() -> None:
    """Terminate all database connections except this test's, as a server restart would."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_backend_pid()")
        (own_pid,) = cursor.fetchone()
    with database.server().superuser() as superuser:
        superuser.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
            " WHERE datname = %s AND pid <> %s",
            [database.name(), own_pid],
        )
