"""Seven scenarios that must hold for every CI system and every way of waiting in it.

CI runs each scenario on three drivers, and each driver at least once. `make drills` runs them all.
"""

import pytest

from audit.models import Event
from deployments.models import Deployment
from releases.actions.remove_period import remove_calendar_period
from tests import factories
from tests.integrations.ci_contract import native_gates, recipes
from tests.integrations.ci_contract.driver import VARIABLES, DeployCommand
from tests.integrations.ci_gates.test_clearance import freeze
from tests.support.suites import sample

pytestmark = pytest.mark.slow

DRIVERS = {
    **{f"{kind}-cli": (DeployCommand, kind) for kind in VARIABLES},
    "github-gate": (native_gates.GitHubProtectionRule, "github"),
    "gitlab-gate": (native_gates.GitLabApproval, "gitlab"),
    "circleci-gate": (native_gates.CircleCIApprovalJob, "circleci"),
    "azure-gate": (native_gates.AzureCheck, "azure"),
    "jenkins-gate": (native_gates.JenkinsWebhookStep, "jenkins"),
    "spinnaker": (recipes.Spinnaker, "gitlab"),
    "argo-rollouts": (recipes.ArgoRollouts, "gitlab"),
}


def on_every_driver(*, in_ci):
    assert set(in_ci) <= DRIVERS.keys()
    return pytest.mark.parametrize("ci", sample(DRIVERS, in_ci), indirect=True)


@pytest.fixture
def ci(request, gatehouse):
    driver, kind = DRIVERS[request.param]
    return driver(kind, request)


def approve(ci, run):
    ci.world.approve(run.release.request)


def deploy(ci, tag, result="succeeded", *, with_cli=False):
    run = ci.push_tag(tag, with_cli=with_cli)
    approve(ci, run)
    assert ci.advance(run, result) == "ended"
    return run


@on_every_driver(in_ci=["github-cli", "gitlab-gate", "argo-rollouts"])
def test_first_release(ci):
    run = ci.push_tag("v1", with_cli=True)
    version = run.release.request.release.artifact_versions.get()
    assert (version.commit, bool(version.build_url)) == (run.release.commit, True)
    assert (ci.advance(run), ci.deployed) == ("waiting", [])
    approve(ci, run)
    assert not Deployment.objects.exists()
    assert (ci.advance(run), ci.deployed, run.release.state) == ("ended", ["v1"], "deployed")
    assert Event.objects.filter(type="deployment_gates.opened").count() == 1


@on_every_driver(in_ci=["gitlab-cli", "github-gate", "circleci-gate"])
def test_second_tag(ci):
    """It needs no new trust, and afterward a rerun of the first tag cannot replace it."""
    first, second = deploy(ci, "v1"), deploy(ci, "v2", with_cli=True)
    assert second.release.state == "deployed"
    assert ci.advance(ci.rerun(first)) != "ended"
    assert ci.deployed == ["v1", "v2"]


@on_every_driver(in_ci=["circleci-cli", "azure-gate", "spinnaker"])
def test_rerun(ci):
    """The wait times out, and its job runs again. A rerun after success records nothing new."""
    run = again = ci.push_tag("v1")
    if ci.notices_cancellation:
        assert ci.advance(run) == "waiting"
        ci.cancel(run)
        again = ci.rerun(run)
    approve(ci, run)
    assert (ci.advance(again), ci.deployed) == ("ended", ["v1"])
    ci.advance(ci.rerun(again))
    assert (Deployment.objects.get().state, run.release.state) == ("succeeded", "deployed")


@on_every_driver(in_ci=["jenkins-cli", "github-gate", "jenkins-gate"])
def test_canceled_run(ci, settings):
    """While it waits, it leaves the approval unused. While it deploys, the outcome is unknown."""
    run = ci.push_tag("v1")
    assert ci.advance(run) == "waiting"
    if ci.notices_cancellation:
        ci.cancel(run)
        approve(ci, run)
        ci.gatehouse.run_notifier()
        assert not Event.objects.filter(type="deployment_gates.opened").exists()
        run = ci.rerun(run, as_new_run=True)
    else:
        approve(ci, run)
    assert ci.advance(run, "canceled") == "ended"
    check_environment_is_freed(ci, run, "canceled", "errored", settings)


@on_every_driver(in_ci=["azure-cli", "circleci-gate", "gitlab-gate"])
def test_freeze_starting_during_the_wait(ci):
    run = ci.push_tag("v1")
    assert ci.advance(run) == "waiting"
    approve(ci, run)
    period = freeze()
    assert (ci.advance(run), Deployment.objects.exists()) == ("waiting", False)
    remove_calendar_period(period, reason="Done.", by=factories.admin())
    assert (ci.advance(run), ci.deployed, run.release.state) == ("ended", ["v1"], "deployed")


@on_every_driver(in_ci=["buildkite-cli", "azure-gate", "argo-rollouts"])
def test_failed_deploy(ci, settings):
    run = deploy(ci, "v1", "failed")
    if "failed" not in ci.unreported:
        assert ci.advance(ci.rerun(run)) != "ended"
    check_environment_is_freed(ci, run, "failed", "failed", settings)


@on_every_driver(in_ci=["github-cli", "github-gate", "spinnaker"])
def test_gatehouse_restarted(ci):
    """No step depends on process memory or on a webhook. test_restart.py kills a real server."""
    ci.gatehouse.is_restarting = True
    run = ci.push_tag("v1")
    assert ci.advance(run) == "waiting"
    approve(ci, run)
    assert (ci.advance(run), ci.deployed, run.release.state) == ("ended", ["v1"], "deployed")


def check_environment_is_freed(ci, run, result, state, settings):
    """A result that the system cannot report holds the queue until the run's timeout."""
    if result not in ci.unreported:
        assert (run.release.state, Deployment.objects.unfinished().exists()) == (state, False)
        return
    following = ci.push_tag("v2")
    approve(ci, following)
    assert (ci.advance(following), run.release.state) == ("waiting", "deploying")
    settings.GATE_RUN_TIMEOUT_SECONDS = 0
    assert "ended" in (ci.advance(following) for _ in range(2))
    assert (run.release.state, following.release.state) == ("errored", "deployed")
    assert ci.deployed == ["v1", "v2"]
