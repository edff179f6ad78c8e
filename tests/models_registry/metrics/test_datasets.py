"""Gates and comparisons read one value per dataset."""

import json

import pytest

from catalog.errors import InvalidInput
from tests.models_registry.metrics.scenario import (
    TRAINING,
    ModelTeam,
    comparison_gate,
    expression_gate,
    get_risks,
)

pytestmark = pytest.mark.integration


def get_outcomes(request):
    return {row.name: row.outcome for row in request.gate_results.exclude(name="known authors")}


@pytest.mark.parametrize("build", [comparison_gate, expression_gate])
def test_every_dataset_must_pass_unless_the_gate_names_one(make_team, build):
    named = [
        build(dataset=name) | {"name": f"on-{name}"}
        for name in ("holdout", "train", "22222222", "test")
    ]
    team = make_team(build(), *named)
    version = team.train(0.55)
    team.evaluate(version, 1.0, TRAINING)
    request = team.submit(version)
    assert get_outcomes(request) == {
        "quality": "fail",
        "on-holdout": "fail",
        "on-train": "pass",
        "on-22222222": "pass",
        "on-test": "inconclusive",
    }
    assert "holdout (11111111)" in request.blocking[0]


@pytest.mark.reasons("different_data")
def test_champion_is_compared_only_on_the_same_data(make_team):
    team = make_team(comparison_gate(min_absolute_change="0"))
    team.ship(team.submit(team.train(0.902)))
    challenger = team.train(1.0, TRAINING)
    request = team.submit(challenger)
    assert get_outcomes(request) == {"quality": "inconclusive"}
    assert (
        "train (22222222) and credit 1 on holdout (11111111)"
        in get_risks(request)["different_data"]
    )
    page = team.read(request, team.ben)
    assert "not comparable" in page
    assert ">better<" not in page
    team.evaluate(challenger, 0.9, ("holdout", "33333333"))
    assert get_outcomes(team.poll(request)) == {"quality": "inconclusive"}
    team.evaluate(challenger, 0.91)
    assert team.poll(request).state == "awaiting_approval"
    assert "different_data" not in get_risks(request)
    assert ">better<" in team.read(request, team.ben)


def test_expression_combines_reports_and_datasets(make_team):
    team = make_team(
        expression_gate(
            'evidence.accuracy >= 0.8 && evidence.latency < 5 && evidence["val/loss"] < 1'
        ),
        expression_gate("evidence.val_loss < 1", name="normalized"),
        expression_gate(name="from-ci", require_ci=True),
        expression_gate("evidence.gap < 1", name="not-a-number"),
    )
    version = team.train(0.9)
    team.evaluate(version, 0, TRAINING, "val/loss")
    team.evaluate(version, "NaN", key="gap")
    team.upload(version.artifact_version, b'{"latency": 3}', kind="metrics")
    assert get_outcomes(team.submit(version)) == {
        "quality": "pass",
        "normalized": "pass",
        "from-ci": "error",
        "not-a-number": "inconclusive",
    }


@pytest.mark.parametrize(
    ("dataset", "uploader", "outcome"),
    [(TRAINING, "ci", "fail"), (None, "ben", "fail"), (None, "ci", "pass")],
    ids=["with dataset", "manual report", "report from CI"],
)
def test_only_ci_replaces_a_value_and_only_one_without_a_dataset(
    make_team, dataset, uploader, outcome
):
    team = make_team(comparison_gate(), expression_gate(name="expression"))
    version = team.train(0.5, dataset)
    report = json.dumps({"accuracy": 0.9}).encode()
    team.upload(version.artifact_version, report, kind="metrics", by=getattr(team, uploader))
    request = team.submit(version)
    assert get_outcomes(request) == {"quality": outcome, "expression": outcome}
    replaced = [risk for risk in request.risks if "is 0.9, replacing 0.5" in risk["message"]]
    assert len(replaced) == (2 if outcome == "pass" else 0)


def test_zero_that_an_older_server_stored_for_nan_is_unknown(make_team, fake_mlflow):
    team = make_team(comparison_gate(greater_is_better=False))
    version = team.train("NaN")
    fake_mlflow.logged_models[version.mlflow_model_id]["data"]["metrics"][0]["value"] = 0
    assert "is 0 or NaN" in team.submit(version).blocking[0]


@pytest.mark.parametrize(
    "gate",
    [
        comparison_gate() | {"dataset": "a"},
        comparison_gate(dataset="a") | {"evidence": "metrics"},
        expression_gate("true", evidence="junit", dataset="a"),
    ],
    ids=["on a comparison", "with evidence", "other kind"],
)
def test_dataset_that_would_be_ignored_is_rejected(make_team, gate):
    with pytest.raises(InvalidInput, match="dataset"):
        make_team(gate)


def test_expression_and_messages_use_the_registry_name(db, anna):
    by_name = expression_gate(
        "item.artifact != 'Credit Risk' || evidence.accuracy > 0.9", name="by-name"
    )
    team = ModelTeam(anna, comparison_gate(min_absolute_change="0"), by_name, name="Credit Risk")
    team.ship(team.submit(team.train(0.95)))
    request = team.submit(team.train(0.85))
    assert get_outcomes(request) == {"quality": "fail", "by-name": "fail"}
    assert "Credit Risk 1 has 0.95" in request.blocking[0]


def test_values_that_may_be_those_of_two_models_must_both_pass(make_team, anna):
    team = make_team(comparison_gate(), expression_gate(name="expression"))
    version = team.train(0.476, None)
    anna.logged_model(version.run_id)
    anna.measure(version.run_id, version.mlflow_model_id, ("accuracy", 0.93, 0))
    request = team.submit(version)
    assert get_outcomes(request) == {"quality": "fail", "expression": "fail"}
    team.evaluate(version, 0.93, None)
    assert team.poll(request).state == "awaiting_approval"


@pytest.mark.parametrize("new_holdout", [True, False])
def test_training_data_does_not_stand_in_for_the_champions_holdout(make_team, new_holdout):
    team = make_team(comparison_gate(min_absolute_change="0"))
    champion, challenger = team.train(0.95), team.train(1.0, TRAINING)
    team.evaluate(champion, 0.96, TRAINING)
    team.ship(team.submit(champion))
    if new_holdout:
        team.evaluate(challenger, 0.81, ("holdout", "33333333"))
    request = team.submit(challenger)
    assert get_outcomes(request) == {"quality": "inconclusive"}
    assert "credit 1 on holdout (11111111)" in get_risks(request)["different_data"]
