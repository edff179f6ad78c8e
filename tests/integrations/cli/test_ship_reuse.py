"""``ship`` completes a release with versions that were not built."""

import pytest

from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Target
from releases.models import Release
from tests import factories
from tests.deployments.scenario import DeploymentScenario
from tests.deployments.scenario import run as deploy
from tests.integrations.cli.test_client import API, checkout, run
from tests.support.oci_registry import get_registry, package_chart, requires_registry, unique_path

__all__ = ["checkout", "run"]
pytestmark = pytest.mark.slow


def get_items(version):
    return set(map(str, Release.objects.get(version=version).items.all()))


@pytest.fixture
def scenario(run, world):
    environments = [world.project.environments.get(name=name) for name in ("staging", "production")]
    scenario = DeploymentScenario(world.project, *environments)
    scenario.policy("open", gates=[], approvals=[])
    scenario.set_executor("manual")
    return scenario


def deploy_shop(scenario):
    chart = scenario.version("shop-chart", "3", kind="chart", uri="oci://registry.example.com/shop")
    api = scenario.version("imported-api", "1", uri=API.partition("@")[0])
    worker = scenario.version("worker", "2", uri="registry.example.com/worker")
    deployment = deploy(scenario.request(chart, api, worker))
    submit_manual_result(deployment.pk, result="succeeded", by=factories.person("priya"))


def test_helm_release_keeps_the_deployed_chart_and_other_images(run, scenario):
    deploy_shop(scenario)
    Target.objects.update(executor="helm", options={"helm_release": "shop"})

    first, again = (run("ship", "staging", "--artifact", API) for _ in range(2))

    assert "Reusing shop-chart 3." in first.stdout, first.stderr
    assert get_items("1.4.2") == {"payments-api 1.4.2"}
    assert get_items("1.4.2+1") == {"payments-api 1.4.2", "shop-chart 3", "worker 2"}
    assert again.returncode == first.returncode
    assert Release.objects.get(version="1.4.2+1").change_requests.count() == 1


@requires_registry
@pytest.mark.parametrize(("name", "artifact"), [("shop", "shop-chart"), ("store", "store")])
def test_new_chart_replaces_the_deployed_one_and_keeps_the_images(run, scenario, name, artifact):
    deploy_shop(scenario)
    scenario.version("shop", "1", uri="registry.example.com/shop")
    Target.objects.update(executor="helm", options={"helm_release": "shop"})
    registry = get_registry()
    registry.configure(scenario.project)
    chart = registry.push_chart(unique_path(name), package_chart(name, {})).uri + ":1.0.0"

    first, again = (run("ship", "staging", "--artifact", chart) for _ in range(2))

    assert "Reusing worker 2." in first.stdout, first.stderr
    assert get_items("1.4.2") == {f"{artifact} 1.4.2", "imported-api 1", "worker 2"}
    assert again.returncode == first.returncode


def test_attempt_without_a_chart_does_not_use_up_the_version(run, scenario):
    Target.objects.update(executor="helm", options={"helm_release": "shop"})
    scenario.version("shop-chart", "3", kind="chart", uri="oci://registry.example.com/shop")

    refused = run("ship", "staging", "--artifact", API)
    assert (refused.returncode, "No release was created" in refused.stderr) == (1, True)
    run("ship", "staging", "--artifact", API, "--reuse", "shop-chart=3")
    assert get_items("1.4.2") == {"payments-api 1.4.2", "shop-chart 3"}


def test_other_targets_reuse_only_what_is_named(run, scenario):
    deploy_shop(scenario)

    unknown = run("ship", "staging", "--artifact", API, "--reuse", "web")
    assert (unknown.returncode, "not deployed to staging" in unknown.stderr) == (2, True)
    run("ship", "staging", "--artifact", API, "--reuse", "worker")
    assert get_items("1.4.2") == {"payments-api 1.4.2", "worker 2"}
