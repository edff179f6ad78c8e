"""A model has its registry's name in gates, the inventory and the API."""

import json

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import transaction

from audit.models import Event
from audit.recording.record import record
from catalog.models import Artifact, get_system_user
from models_registry import tasks
from models_registry.inventory.audit_events import InventoryEvent
from models_registry.inventory.models import InventoryModel
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.validator_findings import raise_finding
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.gates.gate import GateArtifactSelector
from releases.models import ChangeRequest
from tests.assurance.model_records.scenario import NAME, read_api, sign_in
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.assurance.packs.test_validations import read_list
from tests.factories import person
from tests.models_registry.inventory.helpers import save
from tests.portal.configuration.helpers import Caller
from tests.releases.validation.helpers import condition, validate


@transaction.atomic
def forget_registry_name(bank):
    """Store the model as Gatehouse 0.4.0 did."""
    Artifact.objects.update(registry_name="", registry_names=[])
    row = bank.record
    row.name = row.artifact.name
    row.save()
    record(InventoryEvent.RENAMED, subject=row, by=get_system_user(), before=NAME)


@pytest.mark.parametrize(
    ("glob", "expected"),
    [
        (NAME, True),
        ("* [EU]", True),
        ("Cre\u0301dit*", True),
        ("Credit-[R]*", True),
        ("* [US]", False),
    ],
)
def test_selector_matches_either_name(glob, expected):
    assert (
        GateArtifactSelector(artifacts=(glob,)).covers("Credit-Risk-1", "model", NAME) is expected
    )


def test_gate_applies_by_registry_name_even_after_a_rename(bank):
    bank.require(
        f"validation.current || !('{NAME}' in item.names)", applies_to={"artifacts": [NAME]}
    )
    request = bank.submit()
    assert request.state == "blocked"
    assert f"{NAME} 1" in str(request.blocking)
    validate(save(bank.project, "Vendor score", risk_tier="critical"), by=person("viktor"))
    bank.anna.rename(NAME, "Vendor score")
    bank.model_project.sync()
    bank.name = "Vendor score"
    assert (bank.record.name, bank.record.risk_tier) == ("Vendor score", "critical")
    assert bank.submit(2).state == "blocked"


@pytest.mark.parametrize("name", ["Fraud v2.1 (EU)", "信用リスク"])
def test_import_links_the_record_of_that_name(bank, name):
    row = save(bank.project, name.upper(), risk_tier="critical")
    bank.anna.model(name)
    bank.model_project.sync()
    linked = bank.model_project.model(name).artifact.inventory_model
    assert (linked, linked.name, linked.risk_tier) == (row, name, "critical")


def test_recreated_model_takes_over_the_name_and_tier(bank):
    earlier = save(bank.project, NAME, risk_tier="critical")
    bank.anna.delete_model(NAME)
    bank.anna.model(NAME)
    bank.model_project.sync()
    row = bank.project.artifacts.named(NAME).get().inventory_model
    assert (row != earlier, row.name, row.risk_tier) == (True, NAME, "critical")


def test_both_names_find_the_model(bank):
    for name in (NAME, bank.record.artifact.name):
        assert save(bank.project, name, purpose=name) == bank.record
        assert [row["name"] for row in read_api("model-inventory/", name=name)["results"]] == [NAME]
        assert len(read_api("projects/payments/artifact-versions/", artifact=name)["results"]) == 2


@pytest.mark.django_db(transaction=True)
def test_upgrade_merges_a_duplicate(bank, pack_builder, tmp_path):
    forget_registry_name(bank)
    duplicate = save(
        bank.project, NAME, risk_tier="critical", owner=person("ines"), purpose="Loans"
    )
    dependent = save(bank.project, "Pricing", risk_tier="low", dependencies=[NAME])
    validate(duplicate, by=person("viktor"), conditions=[condition("ines")])
    raise_finding(duplicate, description="Unstable.", severity="high", by=person("viktor"))
    save(bank.project, NAME, lifecycle="retired")
    tasks.sweep()
    tasks.sweep()
    row = bank.record
    assert (row.name, row.risk_tier, row.owner, row.purpose) == (
        NAME,
        "critical",
        person("ines"),
        "Loans",
    )
    assert row.is_retired
    assert [rows.count() for rows in (row.validations, row.conditions, row.findings)] == [1, 1, 1]
    assert dependent.dependencies.get() == row
    assert len(read_api("model-inventory/")["results"]) == 2
    assert read_api(f"model-inventory/{duplicate.pk}/")["id"] == row.pk
    assert Event.objects.filter(type="model_inventory.merged").count() == 2
    assert_verified(pack_builder, tmp_path, project="payments", model=NAME)
    assert read_list(tmp_path, "validations")[0]["leaf_index"]


def test_merge_keeps_a_rejection_and_both_owners(bank):
    forget_registry_name(bank)
    validate(
        save(bank.project, bank.record.name, owner=person("ines")),
        by=person("viktor"),
        outcome="rejected",
    )
    duplicate = save(bank.project, NAME, risk_tier="low", owner=person("rashid"))
    validate(duplicate, by=person("sofia"), summary="Fine on paper.")
    tasks.sweep()
    page = sign_in("rashid").get(duplicate.get_absolute_url())
    assert (page.context["summary"].status, bank.record.risk_tier) == ("rejected", "high")
    assert not page.context["may_validate"]
    assert "Fine on paper." in page.text


def test_upgrade_keeps_pending_approvals(bank):
    forget_registry_name(bank)
    validate(bank.record, by=person("viktor"))
    bank.scenario.policy(
        "two",
        gates=[{"name": "rule", "expression": "validation.current && item.risk_tier == 'high'"}],
        approvals=[{"name": "review", "roles": ["risk", "security"], "required": 2}],
    )
    request = bank.submit()
    approve(request.number, statement_digest=request.statement.digest, by=person("rashid"))
    tasks.sweep()
    reevaluate(request.number, by=get_system_user())
    assert (bank.record.name, request.approvals.get().voided_at) == (NAME, None)


def test_csv_import_updates_the_record_by_either_name(bank):
    for name in (NAME, bank.record.artifact.name):
        file = SimpleUploadedFile(
            "models.csv", f"project,name,vendor\npayments,{name},{name}\n".encode()
        )
        sign_in("ines").post("/model-inventory/import/", {"file": file})
        assert InventoryModel.objects.get().vendor == name


@pytest.mark.reasons("artifact_not_covered")
def test_rename_does_not_make_a_standard_change(bank):
    bank.deploy(1)
    bank.scenario.policy(
        "standard",
        gates=[{"name": "rule", "expression": "item.kind == 'model'"}],
        approvals=[{"name": "review", "roles": ["risk"], "required": 1}],
        standard={"risk_tiers": ["high"], "touches": {"artifacts": [NAME, "Sandbox *"]}},
    )
    request = bank.submit(2)
    assert "do not cover" not in str(evaluate(ChangeContext(request)).requirement.standard)
    bank.anna.rename(NAME, "Sandbox model")
    bank.model_project.sync()
    assert "do not cover" in str(
        evaluate(ChangeContext(ChangeRequest.objects.get(pk=request.pk))).requirement.standard
    )


def test_configuration_file_accepts_the_registry_name(bank):
    rule = {"name": "silence", "artifact": NAME, "evidence": "metrics", "max_silence_hours": 24}
    environments = [{"name": "staging"}, {"name": "production", "monitoring_rules": [rule]}]
    project = {
        "slug": "payments",
        "artifacts": [{"name": NAME, "kind": "model"}],
        "environments": environments,
    }
    text = json.dumps({"schema": "gatehouse.config/v1", "projects": [project]})
    admin = Caller("admin")
    assert [row["type"] for row in admin.apply(text)["changes"]] == ["monitoring rule"]
    assert admin.apply(text)["changes"] == []
