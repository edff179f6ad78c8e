"""A job that starts on a branch runs only the approved commit, and the build does not wait for it."""

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.cli.project import FILE, both_modes, get_state, project, report_only
from tests.integrations.cli.test_client import checkout, git, run
from tests.integrations.cli.test_deploy import approve_newest

__all__ = ["checkout", "project", "run"]

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _add_triggers(project, world):
    trigger = {"kind": "webhook", "address": "http://127.0.0.1/", "secret": "payments"}
    for environment in world.project.environments.all():
        set_target(
            environment, TargetSpec(executor="pipeline", trigger=trigger), by=factories.admin()
        )
        update_environment(environment, auto_promote=True, by=factories.admin())
    project.commit("v1", "v2")


@both_modes
def test_job_refuses_a_branch_that_has_moved(project, run):
    project.build("v1")
    request = project.request("v1")
    assert "gatehouse checkout" in project.deploy("v2", "--request", request.label, status=1)
    assert get_state(request) == "queued"

    assert run("checkout", request.label).stdout == "staging\n"
    assert run("deploy", "staging", "--request", request.label, "--", "true").returncode == 0
    assert get_state(request) == "deployed"


def test_checkout_refuses_a_commit_that_no_trusted_ref_contains(project, checkout):
    project.build("v2")
    label = project.request("v2").label
    assert "not in the history" in project.cli("v1", "checkout", label, status=1)
    project.cli("v1", "checkout", label, "--tags")
    git(checkout, "tag", "--delete", "v2")
    git(checkout, "config", "remote.origin.url", str(checkout))
    assert "any tag" in project.cli("v1", "checkout", label, "--tags", status=1)


def test_checkout_refuses_a_request_that_was_replaced(project):
    project.ship("v1")
    label = ChangeRequest.objects.get(environment__name="staging").label
    command = ("v1", "checkout", label, "--dry-run", "--environment", "staging")
    project.cli(*command)
    project.ship("v2")
    assert "Submit a rollback" in project.cli(*command, status=1)


@both_modes
def test_rerun_continues_with_the_next_environment(project, world):
    world.policy(environment="production")
    project.ship("v1")
    assert "deployment job for production" in project.cli("v1", "request", "staging", "--detach")
    assert ChangeRequest.objects.first().environment.name == "production"


@report_only
def test_build_cannot_fail_open_into_an_enforced_environment(project, world):
    command = ("v1", "request", "staging", "--detach", "--fail-open")
    assert "production is enforced" in project.cli(*command, status=1)
    project.cli(*command, "--version", "42", status=2)
    update_environment(
        world.project.environments.get(name="production"), report_only=True, by=factories.admin()
    )
    assert "Nothing was requested" in project.cli(*command, status=3)


def test_model_is_deployed_with_the_running_file(project, world):
    project.ship("v1")
    model = world.version(artifact="churn", kind="model", uri="models:/churn/1", source={})
    label = world.request(world.release(model))["label"]
    approve_newest()
    options = ("--request", label, "--fetch", "--verify", FILE)
    project.write("other")
    project.deploy("v1", *options, status=1)
    project.write("v1")
    project.deploy("v1", *options)
    assert project.deployed == ["v1", "v1"]


def test_skipped_hotfix_names_the_next_step(project, world):
    world.policy(environment="production")
    project.ship("v2")
    git(project.checkout, "checkout", "-q", "v1")
    project.commit("v1.1")
    project.build("v1.1")
    assert "If it is a hotfix" in project.cli("v1.1", "request", "staging", "--no-downgrade")
    project.cli(
        "v1.1",
        "request",
        "production",
        "--no-downgrade",
        "--change-kind",
        "emergency",
        "--incident",
        "INC-1",
    )
    assert ChangeRequest.objects.first().kind == "emergency"
