"""A plan, an apply or a new train gives up its locks when a second connection needs them."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import timedelta

import pytest
from django.db import connection, connections

from catalog.errors import Unavailable
from catalog.models import Membership, Project
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.models import ReleaseTrain
from portal.configuration import apply
from releases.changes import lock_waiters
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
def fleet(transactional_db, cached_fleet):
    factories.person("newcomer")
    return cached_fleet


@contextmanager
def waiting(table, work):
    """Start ``work`` once a row of the table is locked, and hold the next check until it waits."""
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
                WHERE waitstart IS NOT NULL AND %s = ANY(pg_blocking_pids(pid))"""
            pid = connection.connection.info.backend_pid
            with server().superuser(name()) as observer:
                wait_for(lambda: observer.execute(query, [pid]).fetchone())
        return execute(sql, *arguments)

    with ThreadPoolExecutor(1) as pool, connection.execute_wrapper(pause):
        yield futures


def post(operation, content=FILE):
    """Send the file as the CLI does, with a key that makes the whole request one transaction."""
    body = {"files": [{"name": "gatehouse.yaml", "content": content}]}
    client = Caller("admin").client
    return client.post(f"/api/v1/config/{operation}/", body, headers={"Idempotency-Key": "1"})


def prepare_rollback(fleet):
    """Return a call that locks lending's production environment, as a rollback does."""
    world, request = fleet.lending, fleet.requests[2]
    deploy(request)
    previous = world.project.releases.earliest("pk")
    return lambda: world.request(previous, world.production, kind="rollback")


def get_types(response):
    return [row["type"] for row in response.json()["changes"]]


def sign_in(client):
    return client.post("/accounts/login/", {"login": "newcomer", "password": factories.PASSWORD})


def observe_at_second_project(query):
    """Return rows that a second connection reads just before the project ``cards`` is created."""
    rows = []

    def observe(execute, sql, *arguments):
        if sql.startswith('INSERT INTO "catalog_project"'):
            with server().superuser(name()) as other:
                rows[:] = other.execute(query).fetchall()
        return execute(sql, *arguments)

    return rows, connection.execute_wrapper(observe)


FREE_ROWS = """
SELECT id FROM (SELECT id FROM catalog_user WHERE username = 'newcomer' FOR UPDATE SKIP LOCKED) u
UNION ALL SELECT id FROM (SELECT e.id FROM catalog_environment e JOIN catalog_project p ON p.id = e.project_id
    WHERE p.slug = 'lending' AND e.name = 'production' FOR UPDATE SKIP LOCKED) e"""


def test_plan_releases_the_locks_of_each_project(fleet):
    free, observing = observe_at_second_project(FREE_ROWS)
    with observing:
        assert get_types(post("plan")) == ["membership", "environment", "project"]
    assert len(free) == 2


def test_plan_repeats_shared_changes_after_giving_way(fleet, client):
    content = FILE.replace("role: viewer}", "role: viewer}, {team: new, role: viewer}")
    content += "    members: [{team: new, role: viewer}]\n"
    content += "teams: [{slug: new, name: New, members: [newcomer]}]\n"
    expected = Caller("admin").send("plan", content)

    def wait_for_sign_in(execute, sql, *arguments):
        if sql.startswith('INSERT INTO "catalog_team"') and futures:
            statuses.append(futures[0].result().status_code)
        return execute(sql, *arguments)

    statuses = []
    with (
        waiting("catalog_user", lambda: sign_in(client)) as futures,
        connection.execute_wrapper(wait_for_sign_in),
    ):
        assert post("plan", content).json() == expected
    assert statuses == [302]


def test_apply_gives_way_to_a_rollback_and_finishes_in_steps(fleet, monkeypatch):
    monkeypatch.setattr(apply, "MAX_DELAY_AT_ONCE", timedelta(minutes=1))
    free, observing = observe_at_second_project(FREE_ROWS)
    with waiting("catalog_environment", prepare_rollback(fleet)) as futures, observing:
        response = post("apply")
    assert futures[0].result().kind == "rollback"
    assert get_types(response) == ["membership", "environment", "project"]
    assert len(free) == 2
    assert post("apply").json() == response.json()
    assert Caller("admin").send("plan", FILE)["changes"] == []


def test_apply_gives_way_to_a_sign_in(fleet, client, monkeypatch):
    monkeypatch.setattr(apply, "MAX_DELAY_AT_ONCE", timedelta())
    free, observing = observe_at_second_project(FREE_ROWS)
    with waiting("catalog_user", lambda: sign_in(client)) as futures, observing:
        assert post("apply").status_code == 200
    assert futures[0].result().status_code == 302
    assert len(free) == 2


def test_interrupted_apply_of_a_file_with_an_error_changes_nothing(fleet):
    with waiting("catalog_environment", prepare_rollback(fleet)):
        response = post("apply", FILE + "    members: [{user: nobody, role: viewer}]\n")
    assert "Nothing was changed" in response.json()["detail"]
    assert not Membership.objects.filter(user__username="newcomer").exists()
    assert not Project.objects.filter(slug="cards").exists()


def test_plans_do_not_interrupt_each_other(fleet, monkeypatch):
    monkeypatch.setattr(lock_waiters, "MAX_DELAY", timedelta())
    monkeypatch.setattr(lock_waiters, "LOCK_TIMEOUT", "1min")
    first, second = Caller("admin"), Caller("admin")
    with waiting("catalog_user", lambda: second.send("plan", FILE)) as futures:
        result = first.send("plan", FILE)
    assert futures[0].result() == result


def test_apply_does_not_keep_its_locks_while_it_waits(fleet, monkeypatch):
    monkeypatch.setattr(lock_waiters, "LOCK_TIMEOUT", "10ms")
    with server().superuser(name()) as other, other.transaction():
        other.execute("SELECT FROM catalog_environment FOR NO KEY UPDATE")
        response = post("apply")
    assert response.status_code == 503
    assert "Nothing was changed" in response.json()["detail"]


def test_new_train_gives_way_to_a_rollback(fleet):
    world, roll_back = fleet.lending, prepare_rollback(fleet)
    stages = [StageSpec(new_requests=[NewRequest(world.release(), world.production)])]
    with (
        waiting("catalog_environment", roll_back) as futures,
        pytest.raises(Unavailable, match="was not created"),
    ):
        create_train(name="Spring", stages=stages, by=fleet.priya)
    assert futures[0].result().kind == "rollback"
    assert not ReleaseTrain.objects.exists()


def test_new_train_finishes_while_a_promotion_waits(fleet, monkeypatch):
    monkeypatch.setattr(lock_waiters, "MAX_DELAY", timedelta(minutes=1))
    world = fleet.lending
    stages, other = (
        [StageSpec(new_requests=[NewRequest(world.release(), world.production)])],
        world.release(),
    )
    with waiting("catalog_environment", lambda: world.request(other, world.production)) as futures:
        create_train(name="Spring", stages=stages, by=fleet.priya)
    assert futures[0].result().kind == "promotion"
