"""Versions that `copy_model_version` creates."""

import pytest

from models_registry.inventory.models import InventoryModel
from models_registry.models import ModelVersion
from portal.model_inventory.summary import load_summaries
from releases.actions.add_quarantine import add_quarantine
from releases.errors import Quarantined
from tests.models_registry.metrics.scenario import comparison_gate, get_risks, store_as_released
from tests.releases.validation.helpers import validate

pytestmark = pytest.mark.integration


def copy(team, version):
    team.writer.model("credit-copy")
    team.writer.version(
        "credit-copy", source=f"models:/credit/{version.number}", run_id=version.run_id
    )
    team.mlflow.sync()
    return team.mlflow.version("credit-copy")


@pytest.mark.parametrize(
    ("first", "second"), [(1, 1), (9999, 1), (9999, 9999)], ids=["neither", "one", "both"]
)
def test_quarantine_follows_a_copy_whichever_was_hashed(make_team, settings, first, second):
    team = make_team(comparison_gate())
    settings.MODEL_FILES_MAX_BYTES = first
    original = team.train(0.9)
    settings.MODEL_FILES_MAX_BYTES = second
    copied = copy(team, original)
    assert (copied.metrics, copied.digest == original.digest) == (original.metrics, first == second)
    add_quarantine(original.artifact_version, reason="Leaks the label.", by=team.ann)
    with pytest.raises(Quarantined):
        team.submit(copied)


def test_copy_from_before_the_upgrade_gets_its_evaluations(make_team):
    team = make_team(comparison_gate())
    original = team.train()
    team.evaluate(original, 0.9)
    copied = copy(team, original)
    store_as_released(copied)
    ModelVersion.objects.filter(pk=copied.pk).update(mlflow_model_id="", metrics=[])
    assert team.submit(copied).state == "awaiting_approval"


@pytest.mark.reasons("gate_pending", "rejected_model")
def test_rejection_of_the_original_shows_on_the_copy_without_a_validation_gate(make_team):
    team = make_team(comparison_gate())
    copied = copy(team, team.train(0.9))
    records = InventoryModel.objects.in_bulk()
    original, other = sorted(records)
    validate(records[original], by=team.vera, outcome="rejected", expires_on=None)
    assert [row.status for row in load_summaries([other])] == ["rejected"]
    risk = get_risks(team.submit(copied))["rejected_model"]
    assert risk == "A validator rejected credit-copy 1, under the name credit."
