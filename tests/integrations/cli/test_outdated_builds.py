"""Superseding by ancestry, and ``--no-downgrade``. The labels have no order, like commit hashes."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from audit.models import Event
from catalog.models import get_system_user
from deployments.actions.report_job_status import report_job_status
from deployments.actions.start_report_only import start_report_only
from deployments.trains.actions.create_train import StageSpec, create_train
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.report_result import report_result
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.audit_events import ReleaseEvent
from releases.errors import OutdatedBuild
from releases.models import ChangeRequest, Release
from tests import factories
from tests.integrations.cli.project import FILE, both_modes, get_state, project, report_only
from tests.integrations.cli.test_client import checkout, git, run
from tests.support.api_clients import create_api_token
from tests.support.flaky_proxy import flaky_proxy
from tests.support.wait import wait_for

__all__ = ["checkout", "project", "run"]

pytestmark = pytest.mark.slow


def refresh(request):
    return reevaluate(request.pk, by=get_system_user())


def submit_as(user, project, label, **fields):
    return submit(Release.objects.get(version=label), project.environment, by=user, **fields)


@pytest.mark.parametrize("labels", [("old", "new"), ("new", "old")])
def test_later_commit_supersedes_an_approved_request(project, labels):
    project.commit("old", "new")
    for label in labels:
        project.build(label)
    old, new = project.request("old"), project.request("new")
    project.deploy("new")
    output = project.deploy("old", status=1)
    assert f"superseded by {new.label}" in output and "Submit a new" not in output
    assert not Event.objects.filter(type=ReleaseEvent.APPROVALS_VOIDED).exists()
    assert f"superseded by {new.label}" in project.cli(
        "old", "request", "staging", "--no-downgrade"
    )
    project.deploy("old", "--no-downgrade", "--request", old.label)
    assert (get_state(old), ChangeRequest.objects.count(), len(project.deployed)) == (
        "superseded",
        2,
        1,
    )


def test_requests_with_something_of_their_own_stay(project, world):
    project.commit("base", "branch")
    git(project.checkout, "checkout", "-q", "base")
    project.commit("manual", "values", "train", "wider", "downgrade", "new", "newest")
    for label in ("branch", "manual", "values", "train", "downgrade"):
        project.build(label)
    project.build("wider", FILE, "dist/worker.tar.gz")
    ci = world.service_account.user
    requests = [submit_as(ci, project, label) for label in ("train", "branch", "wider")]
    create_train(
        name="Spring", stages=[StageSpec(change_requests=[requests[0].pk])], by=factories.admin()
    )
    requests.append(submit_as(ci, project, "values", values={"replicas": 2}))
    requests.append(submit_as(factories.admin(), project, "manual"))
    project.ship("new")
    requests.append(submit_as(ci, project, "downgrade"))
    project.ship("newest")
    assert [str(row.release) for row in requests if refresh(row).is_final] == []
    assert "Add newest" in str(refresh(requests[-1]).risks)
    with pytest.raises(OutdatedBuild, match="stays open"):
        check_gate(
            project.environment,
            run="1",
            change_request=requests[-2].label,
            no_downgrade=True,
            by=ci,
        )


def test_claimed_ancestry_supersedes_nothing(project, world, tmp_path):
    project.commit("old", "new")
    (tmp_path / "token").write_text(create_api_token(factories.admin(), ["read", "artifacts"]))
    for label in ("old", "new"):
        project.write(label)
        project.cli(
            label, "register", FILE, "--report", "report.xml", "--token-file", tmp_path / "token"
        )
        project.cli(label, "release")
    old = submit_as(world.service_account.user, project, "old")
    project.request("new")
    project.deploy("new")
    assert refresh(old).state == "awaiting_approval"


def test_late_build_does_not_supersede_a_queued_later_one(project, world):
    world.policy(newer_supersedes=True)
    project.commit("old", "new")
    project.build("new")
    project.build("old")
    requests = [project.request("new"), project.request("old")]
    project.deploy("new")
    assert [refresh(row).state for row in requests] == ["deployed", "superseded"]


@both_modes
def test_late_build_is_skipped_unless_a_person_requests_it(project):
    project.commit("old", "new")
    project.ship("new")
    project.build("old")
    assert "runs orders.tar.gz new" in project.cli(
        "old", "request", "staging", "--no-downgrade", "--wait"
    )
    assert "Skipping staging" in project.deploy("old", "--no-downgrade", "--verify", "missing")
    assert "not deployed to staging" in project.cli(
        "old", "request", "production", "--no-downgrade"
    )
    project.cli(
        "old", "request", "staging", "--no-downgrade", "--wait", "--for", "clearance", status=2
    )
    assert (project.deployed, ChangeRequest.objects.count()) == (["new"], 1)

    submit_as(factories.admin(), project, "old")
    project.request("old", "--no-downgrade")
    project.deploy("old", "--no-downgrade")
    assert "replaced by old" in project.deploy("new", "--no-downgrade")
    assert project.deployed == ["new", "old"]


@both_modes
def test_rerun_does_not_undo_a_rollback(project):
    project.commit("v1", "v2")
    project.ship("v1")
    project.ship("v2")
    project.request("v1", "--change-kind", "rollback")
    project.write("v1")
    project.deploy("v1", "--no-downgrade")
    assert "rolled back" in project.cli("v2", "request", "staging", "--no-downgrade")
    assert "rolled back" in project.deploy("v2", "--no-downgrade")
    assert project.deployed == ["v1", "v2", "v1"]


class TestDuringTheWait:
    @pytest.fixture
    def server(self, transactional_db, live_server):
        return live_server

    @pytest.mark.parametrize("command", [("request", "--wait"), ("deploy", "--", "false")])
    def test_superseded_job_succeeds(self, project, world, server, command):
        project.commit("old", "new")
        project.build("old")
        project.build("new")
        ci, paths = world.service_account.user, []
        old, new = submit_as(ci, project, "old"), project.request("new")
        with flaky_proxy(server.url, paths.append) as url, ThreadPoolExecutor(1) as pool:
            options = ("staging", "--no-downgrade", "--url", url)
            job = pool.submit(project.cli, "old", command[0], *options, *command[1:])
            wait_for(lambda: any("wait=55" in path for path in paths))
            check_gate(project.environment, run="1", change_request=new.label, by=ci)
            report_result(project.environment, run="1", result="succeeded", by=ci)
            refresh(old)
        assert f"--no-downgrade. The request was superseded by {new.label}." in job.result()

    @report_only
    @pytest.mark.parametrize(
        ("first", "second", "expected"),
        [
            ("old", "new", "Deploying new"),
            ("new", "old", "Skipping"),
            ("new", "new", "already deployed"),
        ],
    )
    def test_report_only_jobs_take_turns(self, project, world, server, first, second, expected):
        project.commit("old", "new")
        project.build("old")
        project.build("new")
        options, paths = (
            ("--no-downgrade", "--fail-open", "--request", project.request(second).label),
            [],
        )
        running = start_report_only(
            project.environment, release=first, token="t", by=world.service_account.user
        )
        project.deploy(second, *options, status=8)
        with flaky_proxy(server.url, paths.append) as url, ThreadPoolExecutor(1) as pool:
            job = pool.submit(project.deploy, second, *options, "--timeout", "60", "--url", url)
            wait_for(lambda: any("report-only" in path for path in paths))
            report_job_status(running.pk, "t", status="succeeded")
        assert expected in job.result()
        assert len(project.deployed) == (first == "old")
