"""Versions that `copy_model_version` creates."""

import pytest

from models_registry.models import ModelVersion
from releases.actions.add_quarantine import add_quarantine
from releases.errors import Quarantined
from tests.models_registry.metrics.scenario import comparison_gate, store_as_released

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
