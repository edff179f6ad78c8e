"""Triggers that start workflows as the App, where an administrator has granted that."""

import pytest

from audit.models import Event
from deployments.actions.dispatch import retry_dispatch
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Dispatch, Target
from integrations.ci_gates.models import GateRequest
from integrations.ci_gates.processing import process_gate_connection
from integrations.ci_identity.pipelines.snippet import build_snippet
from integrations.github_app.models import RepositoryAssignment
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from tests import factories
from tests.deployments.pipeline_triggers.scenario import sweep_after
from tests.deployments.pipeline_triggers.test_dispatch import deploy
from tests.integrations.ci_gates.test_clearance import approved, browser
from tests.integrations.github_app.helpers import (
    COMMIT,
    CREATE_TOKEN,
    DISPATCH,
    add_app_trigger,
    assign,
    build_workflow_url,
    deliver,
    submit,
)
from tests.models_registry.retraining_scenario import RetrainingScenario
from tests.models_registry.scenario import create_model
from tests.support.api_clients import create_api_client

API = "/api/v1/github-app/"


@pytest.fixture
def granted(world, github, app):
    github.permissions["actions"] = "write"
    assignment = assign(world.project, grants=["triggers"])
    add_app_trigger(world.staging, github)
    return assignment


def test_form_needs_no_token_and_tokens_have_one_permission(world, github, app):
    github.permissions["actions"] = "write"
    set_target(world.staging, TargetSpec(executor="pipeline"), by=factories.admin())
    fields = {"project": "payments", "repository": "acme/payments", "grants": ["triggers"]}
    browser(factories.admin()).post("/github-app/repositories/", fields)
    fields = {"kind": "github", "address": f"{github.url}/Acme/Payments", "ref": "main"}
    assert (
        browser(world.oskar).post("/projects/payments/pipeline/trigger/", fields).status_code == 302
    )

    github.repositories["Acme/Payments"] = 7  # GitHub ignores the case
    request = approved(world)
    sweep_after()
    sweep_after()
    [call] = github.received(DISPATCH)
    assert (call["inputs"]["request"], Dispatch.objects.get().state) == (request.label, "started")
    assert github.received(CREATE_TOKEN)[1:] == [
        {"repository_ids": [7], "permissions": {"actions": level}} for level in ("write", "read")
    ]
    deploy(request)
    assert "ghs_" not in str([*Event.objects.values(), *Target.objects.values()])


def test_retraining_starts_as_the_app(world, github, granted):
    model = create_model(world.project)
    spec = TriggerSpec(kind="github", address=build_workflow_url(github), ref="main")
    trigger = create_trigger(world.project, None, spec, by=factories.admin())
    request = RetrainingScenario(model, github, trigger).start_run()
    [call] = github.received(DISPATCH)
    assert call["inputs"]["gatehouse_retraining_request"] == request.own_id


def test_removed_grant_stops_the_trigger_until_it_is_restored(world, github, granted):
    assign(world.project, grants=[])
    request = approved(world)
    sweep_after()
    assert "“Start workflows”" in Dispatch.objects.get().detail and not github.received(DISPATCH)

    assign(world.project, grants=["triggers"])
    retry_dispatch(request.pk, by=factories.admin())
    sweep_after()
    assert len(github.received(DISPATCH)) == 1
    assert Event.objects.filter(type="github_app.grants_changed").count() == 3


def test_missing_permission_is_named_only_where_it_is_needed(world, github, granted):
    def list_problems():
        checks = create_api_client(factories.admin()).post(f"{API}test/").json()["checks"]
        return [check["name"] for check in checks if "actions (write)" in check["problem"]]

    github.permissions["actions"] = "read"
    approved(world)
    sweep_after()
    dispatch = Dispatch.objects.get()
    assert dispatch.state == "failed" and "actions (write)" in dispatch.detail
    assert list_problems() == ["Permissions", "Installation on acme"]
    assign(world.project, grants=[])
    assert list_problems() == []


def test_api_keeps_the_grants_unless_it_names_them(granted):
    def post(**fields):
        body = {"project": "payments", "repository": "acme/payments", **fields}
        return create_api_client(factories.admin()).post(f"{API}repositories/", body, format="json")

    assert post().json()["grants"] == ["triggers"]
    assert post(grants=["triggers", "gitops"]).json()["grants"] == ["gitops", "triggers"]
    assert post(grants=["admin"]).status_code == 400
    assert post(grants=[]).json()["grants"] == RepositoryAssignment.objects.get().grants == []


def test_page_fills_in_the_assignment_to_edit(granted):
    page = browser(factories.admin()).get(f"/github-app/?edit={granted.pk}")
    assert page.context["assignment_form"].initial["grants"] == ["triggers"]
    for value in ("x", "9" * 30, "²"):
        assert browser(factories.admin()).get(f"/github-app/?edit={value}").status_code == 200


def test_page_removes_grants_only_in_an_edit(granted):
    fields = {"project": "payments", "repository": "acme/payments"}
    for more, expected in (({}, ["triggers"]), ({"is_edit": "True"}, [])):
        browser(factories.admin()).post("/github-app/repositories/", fields | more)
        assert RepositoryAssignment.objects.get().grants == expected


def test_ci_gate_gives_a_triggered_run_no_other_request(world, github, granted):
    started = approved(world)
    sweep_after()
    at_branch_head = submit(world)
    deliver(github.start_job(COMMIT))
    process_gate_connection(granted.connection_id)
    gate_request = GateRequest.objects.get()
    assert gate_request.change_request != at_branch_head
    assert f"for {started.label}" in gate_request.said and "Remove the CI gate" in gate_request.said


def test_generated_jobs_use_the_projects_github_environments(world, github, granted):
    github.repositories["acme/deploy"] = 8
    assign(world.project, "acme/deploy", prefix="other/", grants=["gitops"])
    assert "environment: ${{ inputs" in build_snippet(world.project, "github").text
    assign(world.project, prefix="payments/")
    text = build_snippet(world.project, "github").text
    assert "environment: payments/${{ inputs.environment }}" in text
