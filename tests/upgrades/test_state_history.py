"""The history of states is backfilled, and stays right beside the previous release."""

from contextlib import ExitStack

import pytest
from django.db import connection

from catalog.models import Environment, User, get_system_user
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import roll_back
from deployments.models import Deployment
from releases.actions.reevaluate import reevaluate
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from releases.models import EnvironmentState
from releases.state_history.catch_up import catch_up_all
from tests.e2e.api_client import ApiClient
from tests.support.wait import wait_for
from tests.upgrades import rolling_scenario as rolling
from tests.upgrades.previous_release import run_previous_release
from tests.upgrades.released import PREVIOUS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]
PROJECT = "projects/ledger/"


def list_versions(environment):
    return {run.artifact: run.version for run in get_deployed_state(environment.pk).applied}


def test_migration_records_every_deployment(upgraded):
    states = EnvironmentState.objects.exclude(deployment_id=None).order_by("deployment_id")
    deployments = Deployment.objects.order_by("pk").values_list("pk", "finished_at")
    assert list(states.values_list("deployment_id", "finished_at")) == list(deployments) != []
    assert catch_up_all() == 0


@pytest.mark.parametrize("stored", ["6e406d10"], indirect=True)
def test_migration_updates_the_statistics_of_the_history(upgraded):
    with connection.cursor() as cursor:
        cursor.execute("SELECT reltuples FROM pg_class WHERE relname = 'releases_environmentstate'")
        assert cursor.fetchone()[0] == EnvironmentState.objects.count() > 0


@pytest.mark.parametrize("stored", ["6e406d10"], indirect=True)
def test_backfill_gives_the_right_states_and_rollbacks(upgraded):
    expected = {
        "failed": ({"api": "1.1"}, ["1.1"]),
        "failed-job": ({"api": "1.1"}, ["1.1"]),
        "retired": ({"api": "2.0"}, ["1.0"]),
        "composed": ({"api": "1.0", "worker": "1.4"}, None),
        "waiting": ({"api": "1.0"}, ["1.0"]),
        "report-only": ({"api": "1.1"}, ["1.0"]),
    }
    for name, result in expected.items():
        environment = Environment.objects.get(project__slug="ledger", name=name)
        plan = plan_rollback(DeploymentHistory.load(environment.pk))
        restored = plan and [version.version for version in plan.load_versions()]
        assert (list_versions(environment), restored) == result, name
        assert bool(get_deployed_state(environment.pk).doubts) == name.startswith("failed")


class OldEnvironment:
    """A new environment in which the previous release approves and deploys everything."""

    def __init__(self, clients, name):
        self.clients, self.admin, self.name = clients, clients["admin"], name
        self.path = f"{PROJECT}environments/{name}/"
        self.admin.post(f"{PROJECT}environments/", {"name": name, "tier": "staging"})
        self.admin.put(f"{self.path}policy/", {"policy": "ledger", "version": 1})
        self.admin.put(f"{self.path}target/", {"executor": "manual"})
        self.row = Environment.objects.get(project__slug="ledger", name=name)

    def submit(self, release, **fields):
        body = {"release": release, "environment": self.name, "reason": "Ship it.", **fields}
        return self.clients["tom"].post(f"{PROJECT}change-requests/", body)["number"]

    def approve(self, number):
        """Return whether the previous release lets it start."""
        path = f"change-requests/{number}/"
        body = {"statement_digest": self.admin.get(path)["statement_digest"]}
        responses = [
            self.clients[name].http.post(f"{path}approve/", json=body)
            for name in ("priya", "sofia")
        ]
        # Security approves only new images.
        assert {response.status_code for response in responses} <= {200, 403, 409}
        return self.admin.get(path)["state"] in {"queued", "deploying"}

    def start(self, number):
        assert self.approve(number), self.admin.get(f"change-requests/{number}/")["blocking"]
        return wait_for(Deployment.objects.filter(change_request=number, state="waiting").first, 60)

    def finish(self, deployment, result="succeeded"):
        body = {"result": result, "comment": "Ended."}
        self.admin.post(f"deployments/{deployment.pk}/attest/", body, status=200)

    def deploy(self, *releases, **fields):
        for release in releases:
            self.finish(self.start(self.submit(release, **fields)))

    def roll_back(self, **fields):
        """Plan it with the current code."""
        tom = User.objects.get(username="tom")
        return roll_back(self.row, reason="Errors.", by=tom, **fields)


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_previous_release_deploys_the_planned_state_or_waits(opened, tmp_path):
    with run_previous_release(opened, tmp_path) as previous, ExitStack() as stack:
        clients = {}
        for name in ("admin", "tom", "priya", "sofia"):
            clients[name] = ApiClient(previous.url, rolling.issue_token(name))
            stack.enter_context(clients[name].http)
        check_hung_deployment(OldEnvironment(clients, "hung"))
        check_return(OldEnvironment(clients, "return"))
        check_retirement(OldEnvironment(clients, "without-worker"))
        check_commit(OldEnvironment(clients, "commit"))


def check_hung_deployment(old):
    old.deploy("1.0", "1.1")
    attempt = old.start(old.submit("1.2"))
    rollback = old.roll_back()
    assert not old.approve(rollback.number)
    old.finish(attempt, "failed")
    reevaluate(rollback.number, by=get_system_user())
    old.finish(old.start(rollback.number))
    assert old.admin.get(old.path)["release"] == "1.1"
    assert old.roll_back().release.version == "1.0"


def check_return(old):
    old.deploy("1.0", "1.1")
    old.finish(old.start(old.roll_back().number))
    assert not old.approve(old.roll_back(to="1.1").number)
    assert list_versions(old.row) == {"api": "1.0"}


def check_retirement(old):
    old.deploy("2.0", "1.3")
    body = {"artifact": "worker", "reason": "Merged."}
    old.admin.post(f"{old.path}retire-artifact/", body, status=200)
    old.finish(old.start(old.roll_back().number))
    assert [row["artifact"] for row in old.admin.get(old.path)["should_run"]] == ["api"]
    assert list_versions(old.row) == {"api": "2.0"}


def check_commit(old):
    old.deploy("1.0", commit="a" * 40)
    old.deploy("1.0", commit="b" * 40)
    rollback = old.roll_back()
    assert rollback.commit == "a" * 40
    assert not old.approve(rollback.number)
