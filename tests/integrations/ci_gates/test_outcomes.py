"""Native gates end the deployment with the run's outcome."""

import pytest

from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Deployment
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateConnection
from integrations.ci_gates.notifier_job import JOB
from integrations.ci_gates.systems.circleci.outcome import parse_outcome
from tests import factories
from tests.integrations.ci_gates import test_circleci, test_gitlab, test_terraform

pytestmark = pytest.mark.core

gitlab_gate, circleci_gate, circleci = test_gitlab.gate, test_circleci.gate, test_circleci.circleci
DEPLOYMENT = f"GET {test_gitlab.PROJECT}/deployments/42"


@pytest.fixture
def world(cached_world):
    set_target(cached_world.staging, TargetSpec(executor="pipeline"), by=factories.admin())
    return cached_world


def approve(world, commit):
    return world.approve(world.request(world.release(world.version(commit=commit))))


def poll(connection):
    GateConnection.objects.update(looked_at=None, not_before=None)
    assert connection.pk in JOB.get_due_ids()
    JOB.run(connection.pk, worker="test")
    return Deployment.objects.get().change_request.state


@pytest.mark.parametrize(
    ("status", "state"), [("success", "deployed"), ("failed", "failed"), ("canceled", "errored")]
)
def test_gitlab_outcome(world, gitlab_gate, fake_api, status, state):
    approve(world, test_gitlab.COMMIT)
    fake_api.answers[DEPLOYMENT] = (200, {"id": 42, "status": "running"})
    assert [poll(gitlab_gate), poll(gitlab_gate)] == ["deploying", "deploying"]
    fake_api.answers[DEPLOYMENT] = (200, {"id": 42, "status": status})
    assert poll(gitlab_gate) == state


@pytest.mark.parametrize("response", [(403, {"message": "403 Forbidden"}), (200, [])])
def test_unreadable_outcome_is_shown_and_ends_nothing(world, gitlab_gate, fake_api, response):
    approve(world, test_gitlab.COMMIT)
    fake_api.answers[DEPLOYMENT] = response
    assert [poll(gitlab_gate), poll(gitlab_gate)] == ["deploying", "deploying"]
    assert "Cannot read the outcome" in Deployment.objects.get().steps.get().sentence


def test_run_that_never_started_does_not_block_the_next(world, gitlab_gate, fake_api):
    approve(world, test_gitlab.COMMIT)
    fake_api.answers[test_gitlab.APPROVAL] = (
        400,
        {"message": "This deployment is not waiting for approvals."},
    )
    poll(gitlab_gate)
    fields = {"run": "2", "change_request": approve(world, "b" * 40).label}
    ci = factories.service_account(world.project).user
    decisions = [check_gate(world.staging, **fields, by=ci).decision for _ in range(2)]
    assert (decisions[-1], Deployment.objects.last().state) == ("approved", "failed")


def job(name, status, *dependencies, kind="build"):
    return {"id": name, "name": name, "type": kind, "status": status, "dependencies": dependencies}


def test_circleci_reads_every_page(world, circleci_gate, fake_api):
    request = approve(world, "a" * 40)
    fields = {"run": test_circleci.WORKFLOW, "job": "hold", "change_request": request.label}
    ci = factories.service_account(world.project).user
    check_gate(world.staging, system="circleci", **fields, by=ci)
    assert poll(circleci_gate) == "deploying"
    path = f"GET /api/v2/workflow/{test_circleci.WORKFLOW}/job"
    first = [job("hold", "success", kind="approval"), job("migrate", "success", "hold")]
    fake_api.answers[path] = (200, {"items": first, "next_page_token": "next"})
    second = {"items": [job("deploy", "failed", "migrate")], "next_page_token": None}
    fake_api.answers[f"{path}?page-token=next"] = (200, second)
    assert poll(circleci_gate) == "failed"


@pytest.mark.parametrize(
    ("migrate", "deploy", "result"),
    [
        ("success", "success", "succeeded"),
        ("success", "blocked", None),
        ("success", "running", None),
        ("failed", "blocked", "failed"),
        ("success", "canceled", "errored"),
        ("success", "timedout", "errored"),
    ],
)
def test_circleci_counts_the_jobs_up_to_the_next_approval(migrate, deploy, result):
    jobs = [
        job("lint", "failed"),
        job("hold", "success", kind="approval"),
        job("migrate", migrate, "hold"),
        job("deploy", deploy, "migrate"),
        job("hold-production", "on_hold", "deploy", kind="approval"),
        job("production", "blocked", "deploy", "hold-production"),
    ]
    assert getattr(parse_outcome(jobs, "hold"), "result", None) == result


@pytest.mark.parametrize(
    ("status", "state"),
    [("applied", "deployed"), ("errored", "failed"), ("force_canceled", "errored")],
)
def test_terraform_outcome(world, secrets, fake_api, status, state):
    (secrets / "run-task").write_text(test_terraform.SECRET)
    (secrets / "reader").write_text("team-token\n")
    fields = {"environment": "staging", "secret": "run-task", "credentials": "reader"}
    gate = connect_ci_system(
        world.project, system="terraform", url=fake_api.url, **fields, by=world.oskar
    )
    approve(world, test_terraform.COMMIT)
    payload = test_terraform.build_payload(fake_api)
    test_terraform.send(gate, payload)
    fake_api.answers[f"PATCH {test_terraform.CALLBACK}"] = (200, None)
    run = {"status": "applying"}
    fake_api.answers[f"GET /api/v2/runs/{payload['run_id']}"] = (200, {"data": {"attributes": run}})
    assert [poll(gate), poll(gate)] == ["deploying", "deploying"]
    run["status"] = status
    assert poll(gate) == state
    assert fake_api.calls[-1][1]["authorization"] == "Bearer team-token"
    assert gate.pk not in JOB.get_due_ids()
