"""A rerun succeeds, and a new instruction either takes effect or says that it did not."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.models import DeploymentStep
from releases.models import ChangeRequest
from tests.integrations.cli.project import project, report_only
from tests.integrations.cli.test_client import checkout, run
from tests.integrations.cli.test_deploy import approve_newest

__all__ = ["checkout", "project", "run"]

pytestmark = pytest.mark.slow


def test_second_command_needs_a_redeployment(project):
    project.commit("v1")
    request = project.ship("v1")
    second = "echo s3cret >> deployed"
    project.deploy("v1", "--request", request.label, "--no-downgrade", "--run", "manual")
    assert "--redeploy" in project.deploy("v1", script=second, status=1)
    project.deploy("v1", "--redeploy", script=second, status=8)
    approve_newest()
    project.deploy("v1", "--redeploy", script=second)
    project.deploy("v1", "--request", request.label)
    assert (project.deployed, ChangeRequest.objects.count()) == (["v1", "s3cret"], 2)
    assert "s3cret" not in str([*DeploymentStep.objects.values(), *Event.objects.values()])


def test_new_details_for_the_running_version_need_a_redeployment(project):
    project.commit("v1")
    project.ship("v1", "--reason", "First.")
    project.cli("v1", "request", "staging", "--reason", "First.", "--no-downgrade")
    options = (
        "--reason",
        "Again.",
        "--ticket",
        "PAY-1",
        "--when",
        "next_window",
        "--change-kind",
        "emergency",
    )
    output = project.cli("v1", "request", "staging", *options, status=1)
    assert "--reason, --ticket, --when, --change-kind had no effect" in output
    assert project.request("v1", "--redeploy", "--no-downgrade", *options[:4]).ticket == "PAY-1"
    project.deploy("v1", "--no-downgrade")
    project.cli("v1", "request", "staging", "--reason", "First.")
    assert project.deployed == ["v1", "v1"]


def test_open_request_names_the_ignored_options(project):
    project.commit("v1")
    project.build("v1")
    start = f"{timezone.now() + timedelta(days=2):%Y-%m-%d}T07:00:00+01:00"
    request = project.request("v1", "--not-before", start)
    assert "no effect" not in project.cli("v1", "request", "staging", "--not-before", start)
    output = project.cli("v1", "request", "staging", "--not-before", start.replace("T07", "T08"))
    assert (
        f"--not-before had no effect. To replace it, run gatehouse withdraw {request.label}"
        in output
    )


def test_rerun_of_a_failed_rollback_fails(project):
    for label in ("v1", "v2"):
        project.commit(label)
        project.deploy(label, "--request", project.ship(label).label)
    project.cli("v2", "rollback", "staging", "--reason", "Errors")
    approve_newest()
    options = ("--request", ChangeRequest.objects.first().label, "--no-downgrade")
    project.deploy("v1", *options, script="exit 7", status=7)
    assert "Skipping" not in project.deploy("v1", *options, status=1)
    assert project.deployed == ["v1", "v2"]


@report_only
def test_named_report_only_request_is_deployed_once(project):
    project.commit("v1")
    project.build("v1")
    failed = ("--request", project.request("v1").label, "--no-downgrade")
    project.deploy("v1", *failed, script="exit 7", status=7)
    project.deploy("v1", *failed, status=1)
    options = ("--request", project.request("v1").label, "--no-downgrade")
    project.deploy("v1", *options)
    project.deploy("v1", *options)
    project.deploy("v1", *options, script="true", status=1)
    assert (project.deployed, ChangeRequest.objects.count()) == (["v1"], 2)
