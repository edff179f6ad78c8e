"""A train survives a killed worker and a lost broker. `make drills` runs this test."""

import os

import pytest
from django.db import connection, transaction

from audit.models import Event
from deployments.actions.submit_manual_result import submit_manual_result
from portal.celery import app
from releases.changes.locking import lock_change_request
from tests.deployments.trains.scenario import state_of
from tests.support.wait import wait_for
from tests.support.worker import empty_queues

SWEEPS = ("trains.sweep", "releases.sweep", "deployments.sweep")


def sweep_until(condition):
    def check():
        for name in SWEEPS:
            app.send_task(name)
        return condition()

    wait_for(check, seconds=120, every=1)


def is_blocking_a_worker():
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))"
        )
        return cursor.rowcount > 0


@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="starts a worker twice")
def test_a_worker_killed_while_passing_a_stage_passes_it_once(fleet, live_worker):
    first, second, third = fleet.requests
    train = fleet.create()
    sweep_until(lambda: state_of(first) == "deploying")
    live_worker.wait_until_idle()
    submit_manual_result(first.deployments.get().pk, result="succeeded", by=fleet.omar)
    with transaction.atomic():
        # The worker passes stage 1, then waits for this row before it can commit.
        lock_change_request(second.pk)
        app.send_task("trains.sweep")
        wait_for(is_blocking_a_worker, seconds=120)
        live_worker.kill()
    empty_queues()
    assert (train.stages.first().passed_at, state_of(second)) == (None, "scheduled")

    live_worker.start()
    sweep_until(lambda: state_of(second) == "deploying")
    assert state_of(third) == "scheduled"
    assert Event.objects.filter(type="trains.stage_passed").count() == 1
