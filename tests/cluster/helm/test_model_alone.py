"""A model alone gets the chart and images that run in each environment."""

import pytest
from django.db import transaction

from catalog.errors import AlreadyExists
from catalog.models import get_system_user
from deployments.runner.dry_run import dry_run
from releases.actions.reevaluate import reevaluate
from releases.actions.release_version import release_version
from releases.actions.renew_automatic_request import renew_automatic_request
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.errors import Quarantined
from releases.simulation.dry_run import simulate_change_request
from tests import factories
from tests.assurance.controls.test_checks import run_check
from tests.deployments.scenario import run
from tests.releases.history.test_composed_rollbacks import quarantine, replay
from tests.releases.history.test_rollbacks import rollback
from tests.support.oci_registry import requires_registry

pytestmark = requires_registry
BINDING = {"model_values": {"fraud": "greeting"}}


@pytest.fixture
def chart(shop, real_cluster):
    shop.set_target(real_cluster, **BINDING)
    deploy(shop.scenario.request(release=shop.release))
    return shop.release.artifact_versions.get(artifact__kind="chart")


def deploy(request):
    deployment = run(request)
    assert request.state == "deployed", deployment.reason if deployment else request.blocking
    return request


def release_model(shop, number):
    return release_version(shop.scenario.model("fraud", str(number)), by=factories.admin())


@pytest.mark.reasons("outdated_additions")
def test_waiting_model_never_undoes_an_image(shop, chart, greeting, read, client):
    scenario, first = shop.scenario, release_model(shop, 1)
    for content in (first, [first.artifact_versions.get().pk]):
        assert (
            simulate_change_request(content, scenario.staging, by=factories.admin()).blocking == []
        )
    deployed = deploy(scenario.request(release=first))
    assert (deployed.release.version, greeting()) == ("fraud-1+1", "s3://models/fraud/1/")

    image, second = scenario.version(), release_model(shop, 2)
    ahead, waiting = (
        scenario.request(chart, image, values={"deadline": 500}),
        scenario.request(release=second),
    )
    deploy(ahead)
    with pytest.raises(AlreadyExists, match=f"{deployed.label} already deployed"):
        scenario.submit(release=first)
    assert run(waiting) is None
    assert f"would undo the deployment of {image}" in waiting.blocking[0]
    client.force_login(factories.admin())
    assert "Submit again" in client.get(f"/change-requests/{waiting.label}/").text

    deploy(scenario.request(release=waiting.release, values={"deadline": 400}))
    waiting.refresh_from_db()
    assert (waiting.state, greeting()) == ("superseded", "s3://models/fraud/2/")
    assert image.digest in str(read("deployment", "api")["spec"])

    deploy(shop.approve(rollback(scenario)))
    spec = read("deployment", "api")["spec"]
    assert (greeting(), spec["progressDeadlineSeconds"]) == ("s3://models/fraud/1/", 500)
    assert image.digest in str(spec)
    quarantine(second)
    with pytest.raises(Quarantined):
        scenario.submit(release=second)


@pytest.mark.parametrize("label", ["9.0.0", "0.0.1"])
def test_image_that_the_client_added_never_undoes_another_silently(shop, chart, read, label):
    scenario = shop.scenario
    image = scenario.version(version=label)
    ahead = scenario.submit(chart, image, kind="emergency", incident="INC-1")
    waiting = scenario.request(*shop.release.artifact_versions.all(), scenario.model("fraud", "1"))
    deploy(ahead if ahead.state == "queued" else shop.approve(ahead))
    assert run(waiting) is None
    assert f"{image} was deployed to staging after this request" in waiting.blocking[0]
    assert image.digest in str(read("deployment", "api")["spec"])


def test_promotion_keeps_the_images_of_the_next_environment(shop, chart, real_cluster, kubectl):
    scenario, namespace = shop.scenario, f"{shop.namespace}-live"
    production, image = {"environment": scenario.production}, scenario.version()
    kubectl("create", "namespace", namespace)
    shop.set_target(real_cluster, namespace=namespace, **production, **BINDING)
    unstaged = deploy(scenario.request(chart, image, **production))
    scenario.policy("staged", only=scenario.production, requires={"verified_in": ["staging"]})
    early = scenario.submit(release=release_model(shop, 1), **production)
    assert "fraud-1 has not been deployed to staging" in early.blocking[0]

    staged = deploy(scenario.request(release=release_model(shop, 2)))
    promoted = deploy(scenario.request(release=staged.release, **production))
    assert promoted.release.version == "fraud-2+2"
    assert promoted.number not in {row.number for row in replay(scenario.production).blocked}
    live = kubectl("get", "-n", namespace, "-ojson", "deployment/api").stdout
    assert image.digest in live
    assert "s3://models/fraud/2/" in live
    assert [
        row.label for row in run_check("tried-before-production", projects=("payments",)).shown
    ] == [unstaged.label]


def test_unchanged_image_that_was_installed_by_tag_gets_no_warning(shop, real_cluster, read):
    shop.install()
    shop.import_release(real_cluster)
    shop.set_target(real_cluster, **BINDING)
    request = deploy(shop.scenario.request(release=release_model(shop, 1)))
    assert "@sha256" not in str(read("deployment", "api")["spec"])
    assert "not enforced" not in f"{request.risks} {request.dry_run}"
    assert "shop-chart" not in str(request.risks)


@pytest.mark.reasons("pending_additions")
def test_automatic_request_follows_an_image_that_overtakes_it(shop, chart, greeting, read):
    scenario, model = shop.scenario, release_model(shop, 1)
    image = scenario.version()
    ahead = scenario.request(chart, image)
    with transaction.atomic():
        waiting = open_automatic_request(model, scenario.staging, RequestCause(), reason="New.")
    dry_run(waiting.number)
    waiting.refresh_from_db()
    assert (waiting.state, waiting.waiting_for) == ("checking", [])
    assert f"{ahead.label} is about to deploy another chart or image" in waiting.blocking[0]
    assert renew_automatic_request(waiting.number) is None
    deploy(ahead)
    reevaluate(waiting.number, by=get_system_user())
    renewed = renew_automatic_request(waiting.number)
    assert renew_automatic_request(waiting.number) is None
    waiting.refresh_from_db()
    assert (waiting.state, renewed.reason) == ("superseded", "New.")
    dry_run(renewed.number)
    deploy(renewed)
    assert greeting() == "s3://models/fraud/1/"
    assert image.digest in str(read("deployment", "api")["spec"])
