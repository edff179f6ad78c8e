"""A hotfix is either requested, or the command says how to request it."""

import re

import pytest

from catalog.actions.update_environment import update_environment
from releases.actions.activate_policy import activate_policy
from releases.models import ChangeRequest, Release
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.integrations.cli.project import FILE, project
from tests.integrations.cli.test_client import checkout, git, run

__all__ = ["checkout", "project", "run"]

pytestmark = pytest.mark.slow

EMERGENCY = ("request", "staging", "--change-kind", "emergency", "--incident", "INC-7")


def test_request_finds_the_release_of_the_checked_out_tag(project, run):
    project.commit("v1")
    git(project.checkout, "tag", "stable")
    project.build("v1")
    for _ in range(2):
        assert run(*EMERGENCY, GATEHOUSE_VERSION="").returncode == 0
    request = ChangeRequest.objects.get()
    assert (request.kind, request.release.version) == ("emergency", "v1")

    project.build("stable")
    assert "several releases: stable, v1" in run(*EMERGENCY, GATEHOUSE_VERSION="").stderr


def test_request_fails_if_one_of_another_kind_stays_open(project):
    project.commit("v1")
    project.build("v1")
    project.request("v1")
    project.cli("v1", "wait", "--for", "clearance")
    assert "No emergency request was created" in project.cli("v1", *EMERGENCY, status=1)


def test_skipped_hotfix_links_to_its_emergency_request(project, world, client):
    project.commit("v1", "v2")
    project.ship("v2")
    git(project.checkout, "checkout", "-q", "v1")
    project.commit("v1.1")
    project.build("v1.1")
    client.force_login(factories.person("tom"))
    for options in (["staging", "--detach"], ["production"]):
        output = project.cli("v1.1", "request", *options, "--no-downgrade")
        form = client.get(re.search(r"emergency change: (\S+)", output)[1]).context["form"]
        assert [form[name].value() for name in ("release", "environment", "kind")] == [
            str(Release.objects.get(version="v1.1").pk),
            str(world.project.environments.get(name="production").pk),
            "emergency",
        ]


def test_detached_run_fails_if_a_later_environment_lacks_a_report(project, world):
    world.policy(environment="production")
    production = world.project.environments.get(name="production")
    update_environment(production, auto_promote=True, by=factories.admin())
    policy = factories.policy("open", NO_APPROVALS_POLICY)
    activate_policy(project.environment, policy, by=factories.admin())
    project.commit("v1")
    project.write("v1")
    project.cli("v1", "register", FILE)
    project.cli("v1", "release")
    command = ("v1", "request", "staging", "--detach")
    assert "production will be blocked" in project.cli(*command, status=1)
    project.cli(*command, "--through-blocks")
