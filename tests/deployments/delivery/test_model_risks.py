"""The serious risks of a model stop a standard change, an approved request and a rebuild."""

from contextlib import closing

import pytest

from catalog.actions.add_identity import add_identity
from deployments.actions.remove_binding import remove_binding
from deployments.runner.model_metrics import enqueue_metric_refreshes, refresh_due_metrics
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit as submit_request
from releases.reasons.stored import get_reasons
from tests import factories
from tests.deployments.executors.gitops.scenario import use_repository
from tests.deployments.executors.gitops.test_side_effects import needs_helm
from tests.deployments.rendering.shop import ONE_APPROVAL
from tests.deployments.scenario import run
from tests.models_registry.metrics.scenario import expression_gate
from tests.releases.risks.acceptance.team import ROUTES
from tests.support.git_repository import DEPLOYMENT
from tests.support.mlflow_writer import MlflowWriter

pytestmark = needs_helm
MANIFEST = "plain/api.yaml"
VARIABLE = "          - {name: %s, value: 'models:/churn/%d'}\n"


def model_reference(service, repository):
    repository.commit({MANIFEST: repository.read(MANIFEST) + VARIABLE % ("SHADOW", 3)})


def not_applied(service, repository):
    scenario = service.scenario
    repository.commit({MANIFEST: DEPLOYMENT})
    remove_binding(scenario.staging, service.binding.pk, by=scenario.oskar)


def replaced_metric(service, repository):
    measure(service, 2, 0.5), measure(service, 2, 0.9)


def measure(service, number, value):
    registry = service.registry.registry
    with closing(MlflowWriter(registry.tracking_url)) as writer:
        writer.measure(service.model(number).model_version.run_id, "", ("recall", value, 0))
    enqueue_metric_refreshes()
    refresh_due_metrics(registry.pk)


CAUSES = [model_reference, not_applied, replaced_metric]
CODES = [cause.__name__ for cause in CAUSES]


def settle(service, request):
    """Do the work that the request has queued."""
    refresh_due_metrics(service.registry.registry.pk)
    reevaluate(request.number, by=service.scenario.oskar)
    return service.scenario.complete_dry_run(request.number)


def submit(service, image):
    scenario = service.scenario
    release = scenario.create_release(image, service.model(2))
    return settle(service, submit_request(release, scenario.staging, by=factories.person("priya")))


def approve_as_tom(request):
    return approve(
        request.number, statement_digest=request.statement.digest, by=factories.person("tom")
    )


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("cause", CAUSES)
def test_risk_is_not_deployed_without_an_approver(service, forge, settings, cause, route):
    scenario, repository, settings.MODELS_SYNC_SECONDS = service.scenario, forge.repository, 0
    factories.person("wanda")  # the author of every image
    add_identity(factories.person("anna"), kind="mlflow", value="anna", by=factories.admin())
    repository.commit({MANIFEST: f"{DEPLOYMENT}          env:\n" + VARIABLE % ("MODEL_URI", 1)})
    use_repository(scenario, forge.url)
    service.binding = service.bind()
    service.deploy(scenario.version(), service.model(1))
    measure(service, 2, 0.9)
    gate = expression_gate("evidence.recall >= 0.8", applies_to={"kinds": ["model"]})
    standard = {} if route == "late arrival" else {"standard": {"risk_tiers": ["high"]}}
    scenario.policy("models", approvals=ONE_APPROVAL, gates=[gate], **standard)
    request = submit(service, image := scenario.version())
    assert (request if standard else approve_as_tom(request)).state == "queued", request.notices
    cause(service, repository)
    before = repository.read(MANIFEST)
    if route == "rebuild":
        run(request)
        request = submit(service, scenario.version(commit=image.commit))

    run(request)
    request = settle(service, request)

    assert (request.state, repository.read(MANIFEST)) == ("awaiting_approval", before)
    request = approve_as_tom(request)
    [risk] = (row for row in get_reasons(request) if row.code == cause.__name__ and row.findings)
    assert risk.reviewers == ((factories.person("tom").pk, "covered"),)
    service.finish(request)
