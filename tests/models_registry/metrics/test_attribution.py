"""Which values belong to a logged model. tests/mlflow/test_metrics.py has the same cases from real runs."""

import pytest

from models_registry.clients.base import RemoteRun
from models_registry.clients.registries.mlflow.attribution import (
    LoggedModel,
    parse_logged_model,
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


def logged_model(name, created, finished, *metrics):
    """Times are in seconds."""
    info = {
        "model_id": name,
        "source_run_id": "training",
        "creation_timestamp_ms": created * 1000,
        "last_updated_timestamp_ms": finished * 1000,
    }
    rows = [
        {"key": "accuracy", "value": number, "timestamp": at * 1000, "run_id": "training"}
        for number, at in metrics
    ]
    return parse_logged_model({"info": info, "data": {"metrics": rows}})


@pytest.mark.parametrize(
    ("finished", "linked_at", "last_step_at", "expected"),
    [
        pytest.param(125, 101, 103, 0.6, id="autologged, short training"),
        pytest.param(125, 102, 106, 0.6, id="autologged, short epochs"),
        pytest.param(701, 160, 700, 0.6, id="autologged, long epochs"),
        pytest.param(120, 99, 300, 0.9, id="checkpoint of the first step"),
        pytest.param(120, 102, 300, 0.9, id="checkpoint, client clock ahead"),
        pytest.param(120, 121, 300, 0.9, id="checkpoint, measured afterwards"),
        pytest.param(120, 121, 99, 0.9, id="test score after the training"),
        pytest.param(900, 121, 99, 0.9, id="test score, model updated later"),
    ],
)
def test_first_epoch_counts_only_for_its_own_checkpoint(
    finished, linked_at, last_step_at, expected
):
    model = logged_model("a", 100, finished, (0.9, linked_at))
    run = RemoteRun("training", metrics=[value(0.6, last_step_at * 1000, step=9)])
    own, unlinked = select_values(model, [], run)
    assert [row["value"] for row in own + unlinked] == [expected]


@pytest.mark.parametrize("epoch", [1, 60])
def test_first_epoch_counts_for_neither_of_two_autologged_trainings(epoch):
    first = logged_model("a", 100, 700, (0.9, 100 + epoch))
    second = logged_model("b", 800, 1400, (0.9, 100 + epoch), (0.8, 800 + epoch))
    run = RemoteRun("training", metrics=[value(0.6, 1_390_000, step=9)])
    assert select_values(first, [second], run) == ([], [])
    assert select_values(second, [first], run) == ([], [])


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
