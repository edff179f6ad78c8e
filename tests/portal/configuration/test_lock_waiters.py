"""A plan, an apply or a new train gives up its locks when a second connection needs them."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import timedelta

import pytest
from django.db import connection, connections

from catalog.db import lock_waiters
from catalog.errors import Unavailable
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.models import ReleaseTrain
from tests import factories
from tests.deployments.trains.scenario import deploy
from tests.portal.configuration.helpers import Caller
from tests.support.database import name, server
from tests.support.wait import wait_for

FILE = """
schema: gatehouse.config/v1
projects:
  - slug: lending
    members: [{user: newcomer, role: viewer}]
    environments: [{name: staging}, {name: production, auto_promote: true}]
  - slug: cards
    name: Cards
    risk_tier: low
"""


@pytest.fixture
def fleet(transactional_db, kept_fleet):
    factories.person("newcomer")
    return kept_fleet


@contextmanager
def waiting(table, work, *, delay=timedelta()):
    """Start ``work`` once a row of the table is locked, and hold the next check until it has waited."""
    locked, futures = [], []

    def run():
        try:
            return work()
        finally:
            connections.close_all()

    def pause(execute, sql, *arguments):
        if f'FROM "{table}"' in sql and "FOR NO KEY UPDATE" in sql:
            locked.append(table)
        if locked and not futures and "pg_locks" in sql:
            futures.append(pool.submit(run))
            query = """SELECT 1 FROM pg_locks
                WHERE waitstart < clock_timestamp() - %s AND %s = ANY(pg_blocking_pids(pid))"""
            pid = connection.connection.info.backend_pid
            with server().superuser(name()) as observer:
                wait_for(lambda: observer.execute(query, [delay, pid]).fetchone())
        return execute(sql, *arguments)

    with ThreadPoolExecutor(1) as pool, connection.execute_wrapper(pause):
        yield futures


def post(operation):
    """Send the file as the CLI does, with a key that makes the whole request one transaction."""
    body = {"files": [{"name": "gatehouse.yaml", "content": FILE}]}
    client = Caller("admin").client
    return client.post(f"/api/v1/config/{operation}/", body, headers={"Idempotency-Key": "1"})


def prepare_rollback(fleet):
    """Return a call that locks lending's production environment, as a rollback does."""
    world, request = fleet.lending, fleet.requests[2]
    deploy(request)
    previous = world.project.releases.earliest("pk")
    return lambda: world.request(previous, world.production, kind="rollback")


DELAYS = [("plan", timedelta()), ("apply", lock_waiters.MAX_DELAY)]


@pytest.mark.parametrize(("operation", "delay"), DELAYS)
def test_configuration_gives_way_to_a_rollback(fleet, operation, delay):
    with waiting("catalog_environment", prepare_rollback(fleet), delay=delay) as futures:
        response = post(operation)
    assert (response.status_code, response.json()["code"]) == (503, "unavailable")
    assert futures[0].result().kind == "rollback"
    retried = post(operation).json()
    assert [row["type"] for row in retried["changes"]] == ["membership", "environment", "project"]


@pytest.mark.parametrize(("operation", "delay"), DELAYS)
def test_configuration_gives_way_to_a_sign_in(fleet, client, operation, delay):
    def sign_in():
        return client.post(
            "/accounts/login/", {"login": "newcomer", "password": factories.PASSWORD}
        )

    with waiting("catalog_user", sign_in, delay=delay) as futures:
        assert post(operation).status_code == 503
    assert futures[0].result().status_code == 302


def test_apply_finishes_despite_a_short_wait(fleet, monkeypatch):
    monkeypatch.setattr(lock_waiters, "MAX_DELAY", timedelta(minutes=1))
    with waiting("catalog_environment", prepare_rollback(fleet)) as futures:
        assert post("apply").status_code == 200
    assert futures[0].result().kind == "rollback"


def test_plans_do_not_interrupt_each_other(fleet, monkeypatch):
    monkeypatch.setattr(lock_waiters, "MAX_DELAY", timedelta(minutes=1))
    first, second = Caller("admin"), Caller("admin")
    with waiting("catalog_user", lambda: second.send("plan", FILE)) as futures:
        result = first.send("plan", FILE)
    assert futures[0].result() == result


def test_apply_does_not_keep_its_locks_while_it_waits(fleet):
    with server().superuser(name()) as other, other.transaction():
        other.execute("SELECT FROM catalog_environment FOR NO KEY UPDATE")
        response = post("apply")
    assert response.status_code == 503
    assert "fewer projects" in response.json()["detail"]


def test_new_train_gives_way_to_a_rollback(fleet):
    world, roll_back = fleet.lending, prepare_rollback(fleet)
    stages = [StageSpec(new_requests=[NewRequest(world.release(), world.production)])]
    with (
        waiting("catalog_environment", roll_back, delay=lock_waiters.MAX_DELAY) as futures,
        pytest.raises(Unavailable, match="was not created"),
    ):
        create_train(name="Spring", stages=stages, by=fleet.priya)
    assert futures[0].result().kind == "rollback"
    assert not ReleaseTrain.objects.exists()
