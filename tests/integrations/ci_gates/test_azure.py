"""Azure DevOps checks, sent as learn.microsoft.com's "Invoke Azure Function / REST API checks" describes."""

import json
import re
from base64 import b64encode
from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Deployment
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.processing import process_gate_connection
from tests import factories
from tests.integrations.ci_gates.test_outcomes import poll
from tests.integrations.ci_gates.test_recipes import MANUAL
from tests.support.api_clients import create_api_client, create_api_token

COMMIT = "9f31" * 10
BUILD = "GET /acme/p1/_apis/build/builds/7"
EVENTS = "POST /acme/p1/_apis/distributedtask/hubs/checks/plans/plan1/events"
TEMPLATE = re.search(r" in Azure DevOps\n.*?\| Body \| `(.*?)`", MANUAL, re.DOTALL)[1]
VARIABLES = {"Build.BuildId": "7", "Build.SourceVersion": COMMIT}
BODY = json.loads(re.sub(r"\$\((.*?)\)", lambda name: VARIABLES[name[1]], TEMPLATE))


def basic(password):
    return f"Basic {b64encode(f'gatehouse:{password}'.encode()).decode()}"


def timeline(result):
    """See "Timeline - Get": a flat list of stages, checks and jobs, with a result once completed."""
    state = "completed" if result else "inProgress"
    records = [
        {"type": "Stage", "identifier": "build", "state": "completed", "result": "succeeded"},
        {"type": "Checkpoint", "identifier": "Checkpoint", "state": "completed", "result": "succeeded"},
        {"type": "Stage", "identifier": "deploy", "state": state, "result": result},
        {"type": "Stage", "identifier": "production", "state": "pending", "result": None},
    ]  # fmt: skip
    return 200, {"records": records}


@pytest.fixture
def gate(world, secrets, fake_api):
    (secrets / "azure").write_text("s3cret")
    fake_api.answers |= {BUILD: (200, {"status": "inProgress"}), EVENTS: (204, None)}
    return connect_ci_system(
        world.project, system="azure", url=f"{fake_api.url}/acme", secret="azure", by=world.oskar
    )


@pytest.fixture
def change(world):
    return world.request(world.release(world.version(commit=COMMIT)))


@pytest.fixture
def send(client, gate):
    def post(body=None, **headers):
        defaults = {
            "Authorization": basic("s3cret"), "PlanUrl": f"{gate.url}/", "ProjectId": "p1",
            "HubName": "checks",
            "PlanId": "plan1", "JobId": "job1", "TaskInstanceId": "task1", "AuthToken": "ey.job.token",
        }  # fmt: skip
        body = BODY | {"environment": "staging"} | (body or {})
        url = f"/api/v1/gate-calls/{gate.key}/"
        return client.post(url, body, content_type="application/json", headers=defaults | headers)

    return post


def test_check_is_completed_after_approval_and_the_run_reports(world, gate, change, send, fake_api):
    assert send().status_code == send().status_code == 200
    process_gate_connection(gate.pk)
    assert fake_api.calls == []
    world.approve(change)
    process_gate_connection(gate.pk)
    event = {"name": "TaskCompleted", "taskId": "task1", "jobId": "job1", "result": "succeeded"}
    assert fake_api.said(EVENTS) == [event]
    assert {headers["authorization"] for _, headers, _ in fake_api.calls} == {"Bearer ey.job.token"}
    assert GateRequest.objects.values_list("state", "lent").get() == ("approved", "")
    api = create_api_client(factories.service_account(world.project).user)
    url = "/api/v1/projects/payments/environments/staging/gate/result/"
    assert api.post(url, {"run": "7", "result": "succeeded"}).json()["state"] == "succeeded"


@pytest.fixture
def deploy(world, gate, secrets, send, fake_api):
    def start(stage="deploy", credentials="azure-token"):
        (secrets / "azure-token").write_text("pat")
        GateConnection.objects.update(credentials=credentials)
        set_target(world.staging, TargetSpec(executor="pipeline"), by=factories.admin())
        world.approve(world.request(world.release(world.version(commit=COMMIT))))
        fake_api.answers[f"{BUILD}/timeline"] = timeline(None)
        send({"stage": stage})
        assert [poll(gate), poll(gate)] == ["deploying", "deploying"]

    return start


@pytest.mark.parametrize(
    ("result", "state"),
    [("succeededWithIssues", "deployed"), ("skipped", "failed"), ("abandoned", "errored")],
)
def test_deployment_ends_with_its_stage(gate, deploy, fake_api, result, state):
    deploy()
    fake_api.answers[f"{BUILD}/timeline"] = timeline(result)
    assert poll(gate) == state
    assert fake_api.calls[-1][1]["authorization"] == f"Basic {b64encode(b':pat').decode()}"


@pytest.mark.parametrize(("stage", "message"), [("", "Add stage"), ("other", "no stage named")])
def test_unknown_stage_is_shown_and_ends_nothing(deploy, stage, message):
    deploy(stage)
    assert message in Deployment.objects.get().steps.get().sentence


def test_outcome_is_not_read_without_credentials(deploy, fake_api):
    deploy(credentials="")
    assert fake_api.said(f"{BUILD}/timeline") == []
    assert "Cannot read" not in Deployment.objects.get().steps.get().sentence


def test_check_fails_before_its_token_expires(gate, change, send, fake_api):
    send()
    GateRequest.objects.update(expires_at=timezone.now() + timedelta(minutes=10))
    process_gate_connection(gate.pk)
    assert [event["result"] for event in fake_api.said(EVENTS)] == ["failed"]


@pytest.mark.parametrize(
    ("answers", "state"),
    [
        ({BUILD: (200, {"status": "completed", "result": "canceled"})}, "expired"),
        ({BUILD: (401, {}), EVENTS: (401, {})}, "expired"),
        ({EVENTS: (403, {})}, "waiting"),
    ],
    ids=["canceled run", "expired token", "rejected callback"],
)
def test_undelivered_decision_frees_the_approval(
    world, gate, change, send, fake_api, answers, state
):
    world.approve(change)
    send()
    fake_api.answers |= answers
    process_gate_connection(gate.pk)
    assert GateRequest.objects.values_list("state", "has_claimed").get() == (state, False)


def test_misconfigured_check_is_told_the_cause(send):
    for response, message in [
        (send(Authorization=basic("wrong")), "password of the service connection"),
        (send(Authorization="Basic !é"), "password of the service connection"),
        (send(PlanUrl="https://dev.azure.com/other/"), "PlanUrl header must be"),
        (send(PlanId="../x", AuthToken="$(system.AccessToken)"), "headers: PlanId, AuthToken"),
        (send({"commit": "$(Build.SourceVersion)"}), "variable that checks can expand"),
        (send({"environment": ""}), "The body needs"),
        (send({"change_request": "twelve"}), "format CR-12"),
    ]:
        assert response.status_code == 403 and message in response.json()["detail"]
    assert send({"test": True}).status_code == 200
    assert not GateRequest.objects.exists()


def test_polling_check_sends_its_token_as_a_basic_password(world, change, client):
    world.approve(change)
    ci = factories.service_account(world.project).user

    def post(token, path="environments/staging/gate/"):
        url, headers = f"/api/v1/projects/payments/{path}", {"Authorization": basic(token)}
        body = {"run": "7", "commit": COMMIT}
        return client.post(url, body, content_type="application/json", headers=headers)

    token = create_api_token(ci, ["changes"])
    assert post(create_api_token(ci, ["read"])).status_code == 403
    assert post(f"gh_{'a' * 43}").status_code == 401
    assert post(token, "releases/").status_code == 401
    assert post(token).json()["decision"] == "approved"
