"""Which values belong to a logged model. tests/mlflow/test_metrics.py has the same cases from real runs."""

import pytest

from models_registry.clients.base import RemoteRun
from models_registry.clients.registries.mlflow.attribution import (
    LoggedModel,
    select_latest_values,
    select_own_values,
    select_values,
)
from models_registry.display.metric_names import get_metric_direction, rank_metric


def value(number, at, *, step=0, run="training", **dataset):
    return {"key": "accuracy", "value": number, "step": step, "at": at, "run": run, **dataset}


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        pytest.param(
            [value(0.4, 15, dataset="a")],
            [value(0.4, 15), value(0.9, 25, dataset="a")],
            ([0.4], [0.9]),
            id="both evaluated",
        ),
        pytest.param(
            [value(0.9, 99, dataset="a")], [value(0.9, 99)], ([0.9], []), id="client clock ahead"
        ),
        pytest.param([value(0.9, 15)], [value(0.9, 15)], ([0.9], []), id="second never evaluated"),
        pytest.param([value(0.9, 5)], [value(0.9, 5)], ([0.9], [0.9]), id="logged before both"),
        pytest.param([value(0.9, 25)], [value(0.9, 25)], ([0.9], [0.9]), id="logged to both"),
        pytest.param(
            [value(0.4, 15), value(0.9, 25)],
            [value(0.4, 15), value(0.9, 25)],
            ([0.4], [0.9]),
            id="log_metrics after each",
        ),
        pytest.param(
            [value(0.9, 5), value(0.4, 15)],
            [value(0.9, 5), value(0.4, 15)],
            ([0.4], []),
            id="older copy does not return",
        ),
    ],
)
def test_value_of_another_model_never_counts(first, second, expected):
    models = (
        LoggedModel("a", "training", 10, {}, first),
        LoggedModel("b", "training", 20, {}, second),
    )
    found = (
        select_latest_values(select_own_values(model, [other]))
        for model, other in (models, models[::-1])
    )
    assert tuple([row["value"] for row in rows] for rows in found) == expected


@pytest.mark.parametrize(("last", "expected"), [(value(0.4, 25), []), (value(0.9, 15), [0.9])])
def test_copy_does_not_count_if_unlinked_value_follows_second_model(last, expected):
    first = LoggedModel("a", "training", 10, {}, [])
    second = LoggedModel("b", "training", 20, {}, [value(0.9, 15)])
    own, unlinked = select_values(second, [first], RemoteRun("training", metrics=[last]))
    assert [row["value"] for row in own + unlinked] == expected


def test_unlinked_value_after_only_model_must_pass_too():
    model = LoggedModel("a", "training", 10, {}, [value(0.99, 5)])
    own, _ = select_values(model, [], RemoteRun("training", metrics=[value(0.6, 15)]))
    assert select_latest_values(own) == [value(0.6, 15) | {"earlier": [0.99], "is_ambiguous": True}]


def test_later_run_replaces_the_last_step_but_not_the_training_curve():
    rows = [value(0.7, 2, step=9), value(0.1, 3, step=1), value(0.9, 4, run="evaluation")]
    assert select_latest_values(rows[:2]) == [rows[0]]
    assert select_latest_values(rows) == [{**rows[2], "earlier": [0.7]}]


@pytest.mark.parametrize(
    ("name", "direction"),
    [
        ("val/loss", False),
        ("precision_recall_auc", True),
        ("false_positives", False),
        ("Eval/F1-macro", True),
        ("neg_log_loss", None),
        ("accuracy_gap", None),
        ("example_count", None),
        ("SVC_score_X_test", True),
        ("Pipeline_score-2_unknown_dataset", True),
        ("Brier_score_test", False),
        ("rank_test_accuracy", None),
        ("mean_score_time", None),
    ],
)
def test_direction_follows_the_words_of_the_name(name, direction):
    assert get_metric_direction(name, {}) is direction


@pytest.mark.parametrize(
    "names",
    [
        "accuracy_score roc_auc f1_score false_negatives training_f1 example_count",
        "SVC_score_X_test f1_score_X_test training_accuracy_score SVC_score-2_X_train",
        "GridSearchCV_score_X_test mean_test_score training_score std_test_score mean_fit_time",
        "root_mean_squared_error r2_score mean_absolute_error mean_squared_error max_error",
    ],
)
def test_usual_scores_come_first(names):
    ranks = list(map(rank_metric, names.split()))
    assert ranks == sorted(set(ranks))
