"""Gates, badges, the API and controls agree about a model."""

import pytest
from django.utils import timezone
from django.utils.html import escape

from assurance.controls.catalog import get_frameworks
from assurance.controls.evaluation import evaluate_controls
from assurance.controls.scope import ControlScope
from models_registry.models import EarlierMetrics
from releases.models import Validation
from releases.validation.status import load_validation_statuses
from tests.assurance.model_records.scenario import (
    NAME,
    find_exceptions,
    link_trainer,
    read_api,
    sign_in,
)
from tests.factories import person
from tests.models_registry.inventory.helpers import save
from tests.models_registry.scenario import register_trained_version
from tests.releases.validation.helpers import in_days, validate
from tests.releases.validation.test_validations import delegate


def find_failed_checks(since=None):
    frameworks = [row for row in get_frameworks() if row.key in {"sr-26-2", "eu-ai-act"}]
    controls = [control for framework in frameworks for control in framework.controls]
    results = evaluate_controls(
        controls, ControlScope(projects=("payments",), since=since), whole=True
    )
    return {row.check.name for result in results for row in result.results if row.exceptions}


def test_governed_model_has_no_exception(bank):
    since = timezone.now()  # after the fixture activated its own policy
    bank.deploy_governed()
    assert find_failed_checks(since) == set()


def test_ungoverned_model_has_exceptions(bank):
    bank.deploy(2)
    names = ("validated", "measured", "described", "data-named", "inventoried", "monitored")
    assert find_failed_checks() >= {"evidence-attached", *(f"models-{name}" for name in names)}


def test_controls_count_what_existed_at_the_deployment(bank):
    validate(bank.record, by=person("viktor"))
    bank.review_card()
    bank.deploy(1)
    validate(bank.record, by=person("viktor"), outcome="rejected")
    bank.review_card(send_back=True, comment="Outdated.")
    save(bank.project, NAME, owner=person("viktor"), by="rashid")
    checks = {"models-validated", "models-described", "models-measured", "evidence-attached"}
    assert not find_failed_checks() & checks
    EarlierMetrics.objects.create(
        version=bank.model_project.version(NAME), metrics=[], parameters={}
    )
    assert find_exceptions("models-measured") == [
        f"{NAME} 1 was deployed without evaluation metrics."
    ]


@pytest.mark.parametrize(
    "case",
    ["independent", "trainer", "delegate", "owner", "expired", "other version", "copy rejected"],
)
def test_gate_badge_and_control_agree_on_validated(bank, case):
    version, viktor = bank.version(1), person("viktor")
    if case == "delegate":
        delegate(person("dana"), to=viktor)
    validate(bank.record, by=viktor, version="2" if case == "other version" else "")
    if case == "owner":
        save(bank.project, NAME, owner=viktor)
    elif case == "expired":
        Validation.objects.update(expires_on=in_days(-1))
    elif case == "copy rejected":
        copy = bank.scenario.model("copy", digest=version.digest)
        validate(copy.artifact.inventory_model, by=viktor, outcome="rejected")
    bank.deploy(1)
    link_trainer("viktor" if case == "trainer" else "dana")
    gate = load_validation_statuses([version])[version.pk].as_gate_input(timezone.now())
    page = sign_in().get(bank.record.get_absolute_url()).context["summary"]
    [listed] = sign_in().get("/models/", {"q": NAME}).context["summaries"]
    assert {
        gate.facts["current"],
        page.status in {"validated", "validation_expiring"},
        not find_exceptions("models-validated"),
    } == {case == "independent"}
    assert listed.status == page.status


@pytest.mark.parametrize("trainer", ["viktor", "dana", "tom"])
def test_linking_the_trainer_ends_their_review_and_validation(bank, trainer):
    delegate(person("dana"), to=person("viktor"))
    bank.review_card()
    validate(bank.record, by=person("viktor"), days=90)
    bank.require("card.reviewed")
    link_trainer(trainer)
    assert {
        bank.submit().state != "blocked",
        read_api(f"artifact-versions/{bank.version(1).pk}/card/")["is_reviewed"],
        not sign_in().get("/model-cards/", {"state": "unreviewed"}).context["rows"],
        sign_in().get(bank.record.get_absolute_url()).context["summary"].status == "validated",
    } == {trainer == "tom"}


def test_request_for_changes_is_no_review(bank):
    bank.review_card(send_back=True, comment="Add the limits.")
    bank.deploy(1)
    assert find_exceptions("models-described")


@pytest.mark.parametrize("case", ["moved", "never approved", "removed"])
def test_alias_finding_is_shown_with_the_model(bank, case):
    if case != "never approved":
        bank.deploy(1)
    bank.move(2)
    if case == "removed":
        bank.anna.remove_alias(NAME, "champion")
    [finding] = bank.poll()
    page = sign_in().get(bank.record.get_absolute_url()).text
    for text in ("1 open finding", "Not as approved", escape(finding.sentence)):
        assert text in page
    assert read_api("projects/payments/models/")["results"][0]["open_findings"] == 1
    assert sign_in().get("/models/", {"show": "findings"}).context["summaries"]
    assert find_exceptions("models-changed-by-request") == [finding.sentence]


def test_leftover_of_a_failed_deployment_is_no_change_without_a_request(bank):
    bank.deploy(1)
    bank.move(2)
    [finding] = bank.poll()
    finding.facts["left_by"] = {"change_request": 1}
    finding.save()
    assert not find_exceptions("models-changed-by-request")


def test_production_stage_is_critical_unless_the_version_is_in_production(bank):
    bank.deploy(1)
    register_trained_version(bank.anna, NAME)
    for number in (1, 2, 3):
        bank.anna.stage(NAME, number, "Production")
    severities = {row.version.number: row.severity for row in bank.poll()}
    assert severities == {1: "medium", 2: "critical", 3: "critical"}
    assert len(find_exceptions("models-changed-by-request")) == 2
