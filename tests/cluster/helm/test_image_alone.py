"""A release without a chart gets the chart and the other images that run in each environment."""

import pytest

from catalog.errors import AlreadyExists
from deployments.actions.import_live_state import import_live_state
from deployments.targets.connection_test import run_pending_test
from releases.history.current_build import LabelBuilds
from releases.simulation.dry_run import simulate_change_request
from releases.tasks import reevaluate_project
from tests import factories
from tests.cluster.helm.scenario import FILES, ONE_APPROVAL
from tests.cluster.helm.test_model_alone import deploy
from tests.releases.history.test_rollbacks import rollback
from tests.support.oci_registry import get_registry, package_chart, requires_registry, unique_path

pytestmark = requires_registry


def get_versions(request):
    return set(request.release.artifact_versions.all())


def test_each_environment_keeps_its_own_chart(shop, real_cluster, kubectl, read):
    scenario, namespace = shop.scenario, f"{shop.namespace}-live"
    production = {"environment": scenario.production}
    kubectl("create", "namespace", namespace)
    shop.set_target(real_cluster, namespace=namespace, **production)
    old_chart, old_image = shop.release.artifact_versions.order_by("artifact__kind")
    files = FILES | {"values.yaml": FILES["values.yaml"].replace("hello", "newer")}
    pushed = get_registry().push_chart(unique_path("shop"), package_chart("shop", files))
    new_chart = scenario.version("shop-chart", kind="chart", uri=pushed.uri, digest=pushed.digest)
    deploy(scenario.request(new_chart, old_image))
    deploy(scenario.request(release=shop.release, **production))
    scenario.policy("staged", only=scenario.production, requires={"verified_in": ["staging"]})

    image = scenario.version()
    release = scenario.create_release(image)
    assert (
        "not been deployed to staging" in scenario.submit(release=release, **production).blocking[0]
    )
    staged = deploy(scenario.request(release=release))
    assert get_versions(staged) == {new_chart, image}
    waiting = scenario.production.change_requests.open().get()
    reevaluate_project(scenario.project.pk)
    waiting.refresh_from_db()
    promoted = deploy(shop.approve(waiting))
    assert get_versions(promoted) == {old_chart, image}
    live = kubectl("get", "-n", namespace, "-ojson", "deployment/api").stdout
    assert image.digest in live and "newer" not in live
    with pytest.raises(AlreadyExists, match=f"{promoted.label} already deployed"):
        scenario.submit(release=release, **production)

    builds = LabelBuilds(scenario.project, release.version, factories.person("priya"))
    assert builds.find_acceptance().request == promoted

    deploy(shop.approve(rollback(scenario)))
    assert old_image.digest in str(read("deployment", "api")["spec"])


def test_rollback_by_the_original_release(shop, read):
    scenario = shop.scenario
    deploy(scenario.request(release=shop.release))
    good, bad = scenario.version(), scenario.version()
    release = deploy(scenario.request(good)).release.base
    deploy(scenario.request(bad))
    dry_run = simulate_change_request(
        release, scenario.staging, kind="rollback", by=factories.admin()
    )
    assert dry_run.blocking == []
    deploy(shop.approve(scenario.submit(release=release, kind="rollback")))
    assert good.digest in str(read("deployment", "api")["spec"])


def test_request_waits_for_the_open_import(shop, real_cluster, kubectl, read):
    scenario = shop.scenario
    scenario.policy("reviewed", approvals=ONE_APPROVAL)
    shop.install()
    kubectl("rollout", "status", "-n", shop.namespace, "deployment/api", "--timeout=60s")
    run_pending_test(shop.set_target(real_cluster, chart_source=shop.pushed.uri).pk)
    too_early = scenario.submit(scenario.model("fraud", "1"))
    assert "import the live state" in too_early.blocking[0]
    imported = import_live_state(scenario.staging, reason="Adopt", by=factories.admin())
    image = scenario.version()
    waiting = scenario.submit(image)
    assert "an import that is not deployed to staging yet" in waiting.blocking[0]

    deploy(shop.approve(imported))
    reevaluate_project(scenario.project.pk)
    too_early.refresh_from_db()
    assert "before staging had a chart" in too_early.blocking[0]
    waiting.refresh_from_db()
    deploy(shop.approve(waiting))
    assert image.digest in str(read("deployment", "api")["spec"])
