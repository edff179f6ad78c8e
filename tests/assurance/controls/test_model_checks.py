"""Control checks for production models: validation, metrics, training data and model cards."""

import io
import json

import pytest

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import ControlStatus, run_checks
from assurance.controls.scope import ControlScope
from releases.actions.add_evidence import add_evidence
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.models import Approval, Evidence
from tests import factories
from tests.releases.model_card_scenario import CONTENT

pytestmark = pytest.mark.django_db(transaction=True)

CHECKS = ("models-validated", "models-measured", "models-data-named", "models-described")
TABLE = {"name": "loans", "digest": f"sha256:{'1' * 64}"}
DATASETS = {"schema": "gatehouse.datasets/v1", "datasets": [TABLE]}


@pytest.fixture
def world(transactional_db, cached_world):
    return cached_world


@pytest.fixture
def model(world):
    return world.version("credit-model", kind="model")


def run_check(name):
    scope = ControlScope(projects=("payments",))
    return run_checks([get_all_checks()[name]], scope, whole=True)[name]


def deploy(world, model, environment):
    return world.deployed(world.request(world.release(model), environment))


def add_datasets(world, model, document=DATASETS):
    stream = io.BytesIO(json.dumps(document).encode())
    return add_evidence(
        model, kind="datasets", stream=stream, file_name="data.json", by=world.priya
    )


def add_reviewed_card(world, model):
    factories.member("viktor", world.project, "validator")
    card = save_model_card(model, CONTENT, owner=world.ines, risk_tier="high", by=world.ines).card
    review_model_card(card, revision=card.revision, by=factories.person("viktor"))


def test_undocumented_production_model_fails_every_check(world, model):
    change = deploy(world, model, world.production)
    for name in CHECKS:
        [exception] = run_check(name).shown
        assert (exception.label, "credit-model" in exception.why) == (change.label, True), name


def test_fully_documented_model_passes_every_check(world, model):
    world.evidence(model, {"auc": 0.81})
    add_datasets(world, model)
    add_reviewed_card(world, model)
    change = deploy(world, model, world.production)
    Approval.objects.filter(change_request=change, person=world.tom).update(roles=["validator"])
    for name in CHECKS:
        result = run_check(name)
        assert (result.cases, result.exceptions) == (1, 0), name


def test_evidence_added_after_deployment_started_does_not_count(world, model):
    deploy(world, model, world.production)
    world.evidence(model, {"auc": 0.81})
    add_datasets(world, model)
    add_reviewed_card(world, model)
    for name in CHECKS:
        assert run_check(name).exceptions == 1, name


def test_inconclusive_or_unrelated_report_does_not_count(world, model):
    world.evidence(model, {"auc": 0.81})
    add_datasets(world, model)
    Evidence.objects.update(outcome="inconclusive")
    world.evidence(model)
    deploy(world, model, world.production)
    assert run_check("models-measured").exceptions == 1
    assert run_check("models-data-named").exceptions == 1


def test_staging_models_and_production_images_are_not_checked(world, model):
    deploy(world, model, world.staging)
    deploy(world, world.version("payments-api"), world.production)
    for name in CHECKS:
        assert run_check(name).standing == ControlStatus.NOTHING, name
