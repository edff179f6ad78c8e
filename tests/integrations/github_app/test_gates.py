"""Deployment gates through the shared App: routing, tokens, outcomes and missed webhooks."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Project
from integrations.ci_gates.base import RunOutcome
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.processing import process_gate_connection
from integrations.github_app.actions.assign import unassign_repository
from integrations.github_app.client import AppCredentials, use_installation_token
from integrations.github_app.gate_system import SYSTEM
from integrations.github_app.models import GitHubApp
from integrations.github_app.notifier_job import JOB
from integrations.outbound.client import TransientError
from releases.actions.lock_environment import lock_environment
from tests import factories
from tests.integrations.github_app.helpers import (
    COMMIT,
    CREATE_TOKEN,
    REVIEW,
    assign,
    deliver,
    submit,
)
from tests.support.fake_github import APP_ID, INSTALLATION_ID, get_private_key


def test_job_is_approved_with_one_token_for_its_repository(world, github, assignment):
    request = submit(world)
    assert deliver(github.start_job(COMMIT)).status_code == 200
    process_gate_connection(assignment.connection_id)
    world.approve(request)
    process_gate_connection(assignment.connection_id)
    assert [body.get("state") for body in github.received(REVIEW)] == [None, "approved"]
    assert github.received(CREATE_TOKEN)[1:] == [
        {"repository_ids": [7], "permissions": {"deployments": "write"}}
    ]


def test_rate_limit_is_awaited_with_the_same_token(world, github, assignment):
    world.approve(submit(world))
    deliver(github.start_job(COMMIT))
    resets_at = timezone.now() + timedelta(minutes=30)
    github.limit_resets_at = int(resets_at.timestamp()) + 1
    process_gate_connection(assignment.connection_id)
    gates = GateConnection.objects.filter(pk=assignment.connection_id)
    assert gates.get().not_before >= resets_at
    github.limit_resets_at = None
    gates.update(not_before=timezone.now())
    process_gate_connection(assignment.connection_id)
    requested = [body["permissions"] for body in github.received(CREATE_TOKEN)]
    assert GateRequest.objects.get().state == "approved"
    assert requested.count({"deployments": "write"}) == 1


def test_repository_id_chooses_among_forty_projects(world, github, app, assignment):
    def count_queries(event):
        with CaptureQueriesContext(connection) as queries:
            assert deliver(event).status_code == 200
        return len(queries)

    with_one_project = count_queries(github.start_job(COMMIT))
    for number in range(101, 140):
        project = factories.project(f"p{number}", environments=[])
        gate = GateConnection.objects.create(
            project=project, system="github", url=github.api_url, created_by=world.oskar
        )
        github.repositories[f"acme/p{number}"] = number
        app.assignments.create(
            project=project,
            repository_id=number,
            installation_id=9,
            name="old/name",
            connection=gate,
        )
    assert count_queries(github.start_job(COMMIT, repository="acme/p139")) == with_one_project
    assert GateRequest.objects.first().connection.project == Project.objects.get(slug="p139")


def test_monorepo_project_cannot_approve_another_projects_job(world, github, app):
    lending = factories.project("lending")
    own, other = assign(world.project, prefix="payments/"), assign(lending, prefix="lending/")
    request = world.approve(submit(world))
    foreign = github.start_job(COMMIT, "lending/staging")
    foreign["deployment"]["payload"] = {"gatehouse": request.label}
    deliver(foreign)
    deliver(github.start_job(COMMIT, "Payments/Staging"))
    assert deliver(github.start_job(COMMIT, "staging")).status_code == 404
    for row in (other, own):
        process_gate_connection(row.connection_id)
    assert {environment for *_, environment in github.pending} == {"lending/staging", "staging"}
    for prefix in ("", "pay", "payments/eu/"):
        with pytest.raises(InvalidInput, match=r"owns the environments payments/\*"):
            assign(lending, prefix=prefix)


def test_invalid_webhooks_are_rejected(github, assignment):
    event = github.start_job(COMMIT)
    assert deliver(event, secret="another").status_code == 403
    assert deliver(["no", "object"]).status_code == 403
    assert deliver({**event, "deployment_callback_url": "https://example.com/"}).status_code == 403
    assert deliver({**event, "repository": {"id": 8}}).status_code == 404
    own_url = f"/api/v1/gate-calls/{assignment.connection.key}/"
    assert deliver(event, secret="", url=own_url).status_code == 403
    assert not GateRequest.objects.exists()


def test_unassigning_ends_waiting_requests_and_routing(github, assignment):
    deliver(github.start_job(COMMIT))
    unassign_repository(assignment.pk, by=factories.admin())
    assert GateRequest.objects.get().state == "expired"
    assert deliver(github.start_job(COMMIT, run=2)).status_code == 404


def test_canceled_job_does_not_use_the_approval(world, github, assignment):
    world.approve(submit(world))
    deliver(github.start_job(COMMIT))
    github.pending.clear()
    process_gate_connection(assignment.connection_id)
    deliver(github.start_job(COMMIT, run=5002))
    process_gate_connection(assignment.connection_id)
    assert [row.state for row in GateRequest.objects.order_by("pk")] == ["expired", "approved"]


def retry(assignment):
    GateConnection.objects.update(not_before=None)
    process_gate_connection(assignment.connection_id)


@pytest.fixture
def lost_approval(world, github, assignment):
    """GitHub has accepted the approval of run 5001, but its response was lost."""
    request = world.approve(submit(world))
    deliver(github.start_job(COMMIT))
    github.loses_response_to.add(REVIEW)
    process_gate_connection(assignment.connection_id)
    assert not github.pending and GateRequest.objects.get().state == "waiting"
    return request


@pytest.mark.parametrize("is_locked", [False, True])
def test_job_that_started_after_a_lost_response_keeps_the_approval(
    world, github, assignment, lost_approval, is_locked
):
    if is_locked:
        lock_environment(world.staging, reason="Incident", by=factories.admin())
    retry(assignment)  # another rule or a reviewer still holds the job
    assert GateRequest.objects.get().has_claimed

    github.show_job("in_progress", "queued", "waiting")
    deliver(github.start_job(COMMIT, run=5002))
    retry(assignment)
    assert [row.state for row in GateRequest.objects.order_by("pk")] == ["approved", "rejected"]

    github.show_job("success", "in_progress", conclusion="success")
    GateConnection.objects.update(looked_at=None)
    retry(assignment)
    lost_approval.refresh_from_db()
    assert lost_approval.state == "deployed"


def test_job_that_was_canceled_after_a_lost_response_frees_the_approval(
    github, assignment, lost_approval
):
    github.show_job("failure", "waiting", conclusion="cancelled")
    retry(assignment)
    deliver(github.start_job(COMMIT, run=5002))
    retry(assignment)
    assert [row.state for row in GateRequest.objects.order_by("pk")] == ["expired", "approved"]


def test_token_is_renewed_before_it_expires_and_not_shared_with_another_key(github):
    def get_token(key="app"):
        app = AppCredentials(github.api_url, str(APP_ID), get_private_key(key)[0])
        with use_installation_token(app, INSTALLATION_ID, 7, {"statuses": "write"}) as token:
            return token

    github.token_lifetime = timedelta(minutes=9)
    expiring = get_token()
    github.token_lifetime = timedelta(hours=1)
    assert expiring != get_token() == get_token()
    with pytest.raises(TransientError, match="401"):
        get_token("other")


def test_revoked_token_is_replaced(world, github, assignment):
    request = submit(world)
    deliver(github.start_job(COMMIT))
    process_gate_connection(assignment.connection_id)
    github.tokens.clear()
    world.approve(request)
    process_gate_connection(assignment.connection_id)
    assert "401" in GateConnection.objects.get().trouble
    process_gate_connection(assignment.connection_id)
    assert GateRequest.objects.get().state == "approved"


def test_outcome_follows_the_jobs_deployment_status(github, assignment):
    deliver(github.start_job(COMMIT))
    request = GateRequest.objects.get()
    for states, conclusion, expected in [
        (["in_progress", "queued"], None, None),
        (["success", "in_progress"], None, RunOutcome("succeeded", "success")),
        (["inactive", "success"], "failure", RunOutcome("succeeded", "success")),
        (["failure"], None, RunOutcome("failed", "failure")),
        (["error"], None, RunOutcome("errored", "error")),
        (["failure"], "cancelled", RunOutcome("errored", "cancelled")),
        (["in_progress"], "timed_out", RunOutcome("errored", "timed_out")),
    ]:
        github.show_job(*states, conclusion=conclusion)
        assert SYSTEM.fetch_outcome(assignment.connection, request) == expected


def test_connection_test_names_a_missing_permission(github, assignment):
    assert {check.result for check in SYSTEM.test_connection(assignment.connection)} == {"passed"}
    del github.permissions["actions"]
    checks = list(SYSTEM.test_connection(assignment.connection))
    assert [check for check in checks if "actions (read)" in check.message]


def test_missed_webhooks_are_recovered_once_from_every_page(world, github, assignment):
    world.approve(submit(world))
    github.log_delivery(github.start_job(COMMIT, run=1), 502, age=timedelta(hours=5))
    github.log_delivery(github.start_job(COMMIT, run=2), 0, age=timedelta(minutes=3))
    github.log_delivery({"action": "requested"}, 403)
    github.log_delivery(github.start_job(COMMIT, run=3), 502, guid="redelivered")
    github.log_delivery({}, 200, guid="redelivered")
    for _ in range(230):
        github.log_delivery({}, 200)
    assert JOB.get_due_ids() == []
    for _ in range(2):
        GitHubApp.objects.update(
            recovered_until=timezone.now() - timedelta(hours=1), not_before=None
        )
        (pk,) = JOB.get_due_ids()
        JOB.run(pk, worker="test")
    assert len(github.received("apps/get-webhook-delivery")) == 2
    process_gate_connection(assignment.connection_id)
    assert list(GateRequest.objects.values_list("run", "state")) == [("2", "approved")]


def test_failed_search_keeps_its_position(github, app):
    github.responses["apps/list-webhook-deliveries"] = [{"id": 1}]
    JOB.run(app.pk, worker="test")
    stored = GitHubApp.objects.get()
    assert stored.recovered_until == app.recovered_until
    assert stored.trouble == "The response is not a list of deliveries."
