"""A request that could be cleared gets one pipeline run, or a person who is asked for one."""

import pytest
from django.core import mail

from catalog.actions.update_environment import update_environment
from catalog.models import get_system_user
from deployments.actions.report_job_status import report_job_status
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.start_report_only import start_report_only
from deployments.runner.dispatch import run_dispatch
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.report_result import report_result
from portal.inbox.explanation import describe_wait
from portal.inbox.query import load_inbox
from portal.inbox.request_rows import load_requests
from releases.actions.auto_promote import auto_promote
from releases.actions.create_release import create_release
from releases.actions.lock_environment import lock_environment
from releases.actions.reevaluate import reevaluate
from releases.actions.unlock_environment import unlock_environment
from releases.models import AutoPromotion
from tests import factories
from tests.deployments.pipeline_triggers.scenario import add_trigger, sweep_after
from tests.integrations.ci_gates.test_clearance import RESTRICTIONS, approved, browser
from tests.integrations.notifications.helpers import queue_and_send
from tests.support.api_clients import create_api_client

KINDS = ["github", "gitlab", "gitlab_inputs", "gitlab_trigger", "azure", "jenkins", "webhook"]


def call(method, request, path, user=None):
    client = create_api_client(user or factories.admin())
    return getattr(client, method)(f"/api/v1/change-requests/{request.pk}/{path}/")


def get_reason(request):
    return call("get", request, "verdict").json()["reason_details"][0]


def list_tasks(name):
    pages = load_inbox(factories.person(name), 0).sections
    return [
        row.label for page in pages if page.section.name == "pipeline_runs" for row in page.rows
    ]


def read_mail():
    queue_and_send()
    return [message for message in mail.outbox if "needs a pipeline run" in message.subject]


def deploy(request):
    job = {"run": request.label, "by": factories.admin()}
    assert (
        check_gate(request.environment, change_request=request.label, **job).decision == "approved"
    )
    report_result(request.environment, result="succeeded", **job)


@pytest.mark.reasons("pipeline_starting")
@pytest.mark.parametrize("kind", KINDS)
def test_approval_starts_one_run_and_grants_nothing(world, tool):
    request = world.request()
    sweep_after()
    assert not tool.started

    world.approve(request)
    for _ in range(3):
        sweep_after()
        run_dispatch(request.pk)

    assert (len(tool.started), request.deployments.count()) == (1, 0)
    assert get_reason(request)["code"] == "pipeline_starting"
    assert not list_tasks("priya") and not read_mail()


@pytest.mark.parametrize("fault", ["lost", "500-after", "500", "429"])
@pytest.mark.parametrize("kind", ["github", "gitlab_inputs", "jenkins", "webhook"])
def test_fault_starts_one_run(world, tool, fault):
    tool.faults = [fault]
    request = approved(world)
    for _ in range(3):
        sweep_after(61)
    assert (len(tool.started), call("get", request, "pipeline-run").json()["state"]) == (
        1,
        "started",
    )


@pytest.mark.parametrize("restriction", RESTRICTIONS)
def test_restriction_after_the_approval_starts_nothing(world, tool, restriction):
    RESTRICTIONS[restriction](world, approved(world))
    sweep_after()
    assert not tool.calls


def test_waiting_run_gets_no_competitor(world, tool):
    request = approved(world)
    sweep_after(0)
    assert call("post", request, "pipeline-run/waiting").status_code == 204
    sweep_after(100)
    assert not tool.started
    sweep_after(21)
    assert len(tool.started) == 1


def test_runs_start_in_queue_order(world, tool):
    started = []
    tool.on_start = lambda run, inputs: started.append(inputs["request"])
    first, second = approved(world), approved(world)
    sweep_after()
    run_dispatch(second.pk)
    assert started == [first.label]
    early = check_gate(world.staging, run="2", change_request=second.label, by=factories.admin())
    assert f"{first.label} is ahead" in early.summary

    tool.state("completed", "failure")
    sweep_after(121)
    sweep_after()
    assert started == [first.label, second.label]


@pytest.mark.reasons("pipeline_start_failed")
@pytest.mark.parametrize(
    ("faults", "conclusion", "message"),
    [
        ([(401, {"message": "Bad credentials"})], None, "Bad credentials"),
        (["429", "429"], None, "could not be started within 10"),
        ([], None, "has not asked to deploy within 10"),
        ([], "failure", "deployed nothing"),
        ([], "success", "deployed nothing"),
    ],
)
def test_failure_is_shown_notified_and_retried(world, tool, faults, conclusion, message):
    queue_and_send()
    tool.faults, request = list(faults), approved(world)
    sweep_after()
    tool.state("completed" if conclusion else "queued", conclusion)
    sweep_after(601)
    sweep_after(601)

    page, priya = f"/change-requests/{request.label}/", browser(factories.person("priya"))
    assert get_reason(request)["code"] == "pipeline_start_failed"
    assert message in priya.get(page).text and list_tasks("priya") == [request.label]
    [sent] = [row for row in read_mail() if row.to == ["priya@example.com"]]
    assert message in " ".join(sent.body.split())

    before = len(tool.started)
    assert priya.post(f"{page}retry-pipeline/").status_code == 302
    assert call("post", request, "pipeline-run/retry").status_code == 409
    sweep_after()
    assert len(set(tool.started)) == before + 1 and not list_tasks("priya")
    deploy(request)


@pytest.mark.parametrize("action", ["retry", "waiting"])
def test_auditor_cannot_affect_the_start(world, action):
    auditor = factories.member("aud", world.project, "auditor")
    assert call("post", approved(world), f"pipeline-run/{action}", auditor).status_code == 403


def test_run_that_a_lock_turned_away_is_replaced(world, tool):
    request = approved(world)
    sweep_after()
    lock_environment(world.staging, reason="Busy.", by=world.omar)
    reevaluate(request.pk, by=get_system_user())
    unlock_environment(world.staging, by=world.omar)
    reevaluate(request.pk, by=get_system_user())
    sweep_after()
    assert len(tool.started) == 1

    tool.state("completed", "failure")
    sweep_after()
    sweep_after()
    assert len(tool.started) == 2 and not list_tasks("priya")


@pytest.mark.reasons("pipeline_run_needed")
def test_without_a_trigger_people_get_one_task_and_message(world):
    set_target(world.staging, TargetSpec(executor="pipeline"), by=factories.admin())
    factories.member("wanda", world.project, "developer")
    queue_and_send()
    request = approved(world)
    sweep_after()
    reevaluate(request.pk, by=get_system_user())
    sweep_after()

    recipients = [row.to[0].partition("@")[0] for row in read_mail()]
    assert len(recipients) == len(set(recipients)) and {"tom", "wanda"} <= set(recipients)
    assert list_tasks("priya") == list_tasks("wanda") == [request.label]
    assert get_reason(request)["code"] == "pipeline_run_needed"
    deploy(request)
    assert not list_tasks("priya")


def test_inbox_row_names_the_pipeline_run_before_and_after_the_sweep(world):
    set_target(world.staging, TargetSpec(executor="pipeline"), by=factories.admin())
    request = approved(world)
    for _ in range(2):
        [row] = load_requests([request.pk]).values()
        assert describe_wait(row) == "Waiting for a pipeline run."
        sweep_after()


def test_requester_hears_of_a_release_that_is_not_promoted(world, tool):
    add_trigger(world.production, tool)
    update_environment(world.production, auto_promote=True, by=factories.admin())
    version = world.version()
    world.reject(world.request(world.release(version), world.production))
    queue_and_send()
    deploy(approved(world, release=world.release(version, world.version("worker"))))

    assert auto_promote(AutoPromotion.objects.get().pk) is None

    queue_and_send()
    assert [row.to for row in mail.outbox if "not promoted" in row.subject] == [
        ["priya@example.com"]
    ]


def test_report_only_build_is_not_started_after_an_outage(world, tool):
    request = world.request(
        environment=update_environment(world.staging, report_only=True, by=factories.admin())
    )
    second = world.request()
    sweep_after(120)
    sweep_after()
    assert not tool.started and list_tasks("priya") == [request.label, second.label]
    call("post", request, "pipeline-run/retry")
    sweep_after()
    assert len(tool.started) == 1


def test_hotfix_does_not_supersede_a_higher_version(world, tool):
    add_trigger(world.production, tool)
    update_environment(world.production, auto_promote=True, by=factories.admin())
    deploy(approved(world))
    request = auto_promote(AutoPromotion.objects.get().pk)
    hotfix = world.release(factories.version(world.project, version="1.0.1"))
    deploy(approved(world, release=hotfix, environment=world.production))
    reevaluate(request.pk, by=get_system_user())
    assert call("get", request, "verdict").json()["state"] == "awaiting_approval"


def test_deployers_hear_of_a_failure_without_known_authors(world):
    staging = update_environment(world.staging, report_only=True, by=factories.admin())
    ci = factories.service_account(world.project).user
    create_release(world.project, version="1", artifact_versions=[world.version(by=ci).pk], by=ci)
    queue_and_send()
    deployment = start_report_only(staging, release="1", token="t" * 32, by=ci)
    report_job_status(deployment.pk, "t" * 32, status="failed", comment="Exit status 1.")
    queue_and_send()
    assert ["omar@example.com"] in [row.to for row in mail.outbox if "failed" in row.subject]
