"""Stopping a deployment that a pipeline, a webhook receiver or a person performs."""

import pytest

from audit.models import Event
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.errors import NotPermitted
from deployments.actions.report import report_result
from deployments.actions.report_job_status import report_job_status
from deployments.actions.stop_deployment import stop_deployment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.erasure import erase
from deployments.errors import NotAwaitingResult
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import roll_back
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.claim_for_job import claim_for_job
from integrations.ci_gates.decisions import release_approval
from integrations.ci_gates.models import GateRequest
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.executors import test_webhook
from tests.deployments.scenario import run
from tests.deployments.stop.support import REASON, on_call, post_stop, stop, submit_due_rollback
from tests.support.api_clients import assert_problem

TOKEN = "a" * 32
receiver, webhook = test_webhook.receiver, test_webhook.payments


class Pipeline:
    """A pipeline target on which the request ``good`` is deployed."""

    def __init__(self, scenario):
        scenario.set_executor("pipeline")
        self.scenario, self.ci = scenario, factories.service_account(scenario.project).user
        self.good = self.start(scenario.request())
        self.report(self.good, "succeeded")

    def gate(self, request):
        return check_gate(
            request.environment, run=request.label, change_request=request.label, by=self.ci
        ).decision

    def claim(self, request):
        claim_for_job(
            request.environment,
            run=request.label,
            change_request=request.pk,
            token=TOKEN,
            by=self.ci,
        )

    def start(self, request):
        assert self.gate(request) == "approved"
        self.claim(request)
        run(request)
        return request

    def report(self, request, status):
        return report_job_status(
            request.deployments.get().pk, TOKEN, status=status, comment="Done."
        )

    def assert_restores(self, number):
        self.report(self.start(ChangeRequest.objects.get(pk=number)), "succeeded")
        state = get_deployed_state(self.good.environment_id)
        assert (state.release_id, state.doubts) == (self.good.release_id, ())


@pytest.fixture
def pipeline(scenario):
    return Pipeline(scenario)


@pytest.fixture
def hung(scenario, pipeline):
    return pipeline.start(scenario.request())


@pytest.mark.parametrize(
    ("status", "state"), [("interrupted", "errored"), ("failed", "failed"), ("succeeded", "failed")]
)
def test_rollback_starts_once_the_stopped_job_has_ended(pipeline, hung, status, state):
    assert not pipeline.report(hung, "running").should_stop
    rollback = ChangeRequest.objects.get(pk=stop(hung)["rollback"])
    assert pipeline.report(hung, "running").should_stop
    assert pipeline.gate(rollback) == "pending"
    assert pipeline.report(hung, status).state == state
    assert get_deployed_state(hung.environment_id).doubts
    pipeline.assert_restores(rollback.number)


def test_lost_job_cannot_report_later(pipeline, hung):
    result = stop(hung, lost=True)
    assert hung.states.get().outcome == "unknown"
    assert pipeline.report(hung, "running").should_stop
    with pytest.raises(NotAwaitingResult, match="declared the deployment lost"):
        pipeline.report(hung, "succeeded")
    pipeline.assert_restores(result["rollback"])


def test_repeated_stop_changes_nothing(hung):
    first = stop(hung)
    assert stop(hung) == first
    assert stop(hung, lost=True)["rollback"] == first["rollback"]
    assert Event.objects.filter(type="deployments.stop_requested").count() == 1
    assert ChangeRequest.objects.filter(kind="rollback").count() == 1


def test_open_rollback_to_another_state_is_kept(scenario, pipeline, hung):
    pipeline.report(hung, "succeeded")
    third = pipeline.start(scenario.request())
    chosen = roll_back(
        scenario.staging, reason=REASON, to=pipeline.good.label, by=on_call(hung.project)
    )
    assert stop(third, lost=True)["rollback"] == chosen.number
    pipeline.assert_restores(chosen.number)


@pytest.mark.parametrize("submit_rollback", [True, False])
def test_worker_submits_the_rollback_if_the_process_died(hung, submit_rollback):
    stop_deployment(hung, reason=REASON, submit_rollback=submit_rollback, by=on_call(hung.project))
    assert bool(submit_due_rollback(hung)) == submit_rollback


def test_stopped_rollback_is_not_repeated(pipeline, hung):
    rollback = pipeline.start(ChangeRequest.objects.get(pk=stop(hung, lost=True)["rollback"]))
    result = stop(rollback, lost=True)
    assert (result["rollback"], result["rollback_error"]) == (None, "")
    assert "roll back again" in result["messages"][0]
    again = roll_back(hung.environment, reason=REASON, by=on_call(hung.project))
    pipeline.assert_restores(again.number)


def test_cleared_run_cannot_claim_a_stopped_deployment(scenario, pipeline):
    request = scenario.request()
    pipeline.gate(request)
    assert "access to the CI system must cancel it" in stop(request)["messages"][0]
    with pytest.raises(NotAwaitingResult, match="was stopped"):
        pipeline.claim(request)
    assert pipeline.gate(request) == "rejected"


def test_deployment_without_a_run_ends_at_once(scenario, pipeline):
    request = scenario.request()
    pipeline.gate(request)
    release_approval(GateRequest.objects.get(change_request=request))
    assert stop(request)["rollback"] is None
    assert request.state == "failed"


def test_request_that_is_not_running_names_the_next_step(scenario, pipeline):
    assert "roll back staging" in assert_problem(post_stop(pipeline.good), 409)["detail"]
    assert "withdraw it" in assert_problem(post_stop(scenario.request()), 409)["detail"]


def test_permission_and_reason_are_required(pipeline, hung):
    for user in (pipeline.ci, factories.member("dev", hung.project, "developer")):
        assert_problem(post_stop(hung, by=user), 403)
    assert "reason" in assert_problem(post_stop(hung, reason=" "), 400, 422)["errors"]
    with pytest.raises(NotPermitted):
        submit_manual_result(
            hung.deployments.get().pk, result="succeeded", by=on_call(hung.project)
        )
    assert hung.deployments.get().stopped_at is None


def test_reason_is_erased(hung):
    stop(hung)
    erase(on_call(hung.project))
    assert hung.deployments.get().stop.reason == ERASED_PLACEHOLDER
    assert REASON not in str(list(Event.objects.values_list("facts")))


def test_first_manual_deployment_is_stopped_with_nothing_to_restore(shared_scenario):
    shared_scenario.set_executor("manual")
    request = run(shared_scenario.request()).change_request
    result = stop(request, headers={"Idempotency-Key": "stop-1"})
    assert "Ask the person who is deploying" in result["messages"][0]
    assert "no earlier verified release" in result["rollback_error"]
    assert "was stopped" in request.held_by[0]
    stop(request, lost=True)
    assert request.state == "errored"


def test_webhook_receiver_gets_the_rollback_once_the_attempt_is_lost(webhook, receiver):
    good = webhook.version(commit="a" * 40)
    report_result(
        run(webhook.request(good)).pk, test_webhook.token_of(receiver), result="succeeded"
    )
    deployment = run(webhook.request())
    result = stop(deployment.change_request)
    assert "Its operators can" in result["messages"][0]
    rollback = webhook.complete_dry_run(result["rollback"])
    assert run(rollback) is None
    stop(deployment.change_request, lost=True)
    with pytest.raises(NotAwaitingResult):
        report_result(deployment.pk, test_webhook.token_of(receiver), result="succeeded")
    run(rollback)
    assert test_webhook.last_payload(receiver)["items"][0]["digest"] == good.digest
    assert test_webhook.last_payload(receiver)["commit"] == good.commit


def test_rollback_is_submitted_before_a_lost_attempt_frees_the_queue(hung):
    stop(hung, lost=True)
    events = Event.objects.filter(type__in=["releases.submitted", "deployments.errored"])
    assert events.latest("pk").type == "deployments.errored"


def test_manual_deployment_is_rolled_back_after_a_reported_failure(scenario):
    scenario.set_executor("manual")
    good, operator = scenario.request(), factories.member("omar", scenario.project, "operator")
    submit_manual_result(run(good).pk, result="succeeded", by=operator)
    deployment = run(scenario.request())
    rollback = ChangeRequest.objects.get(pk=stop(deployment.change_request)["rollback"])
    assert run(rollback) is None
    submit_manual_result(deployment.pk, result="failed", comment="I stopped.", by=operator)
    assert (run(rollback).state, rollback.release) == ("waiting", good.release)
