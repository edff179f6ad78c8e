"""Metric histories are complete. MLflow 3.4 to 3.13, and the fake, need a page size for that."""

import pytest

from models_registry.clients.base import RegistryUnavailable
from models_registry.clients.registries.mlflow import tracking


def test_training_score_does_not_hide_holdout_score(anna, registry):
    datasets = [
        {"dataset": {"name": name, "digest": name, "source_type": "code", "source": "{}"}}
        for name in ("holdout", "train")
    ]
    run_id = anna.run(datasets=datasets, metrics=[("accuracy", 0.6, 0)])
    anna.measure(run_id, None, ("accuracy", 0.99, 0))
    assert "several values of accuracy" in " ".join(registry.measurements(run_id, "").remarks)


def test_true_zero_of_logged_model_is_kept(anna, registry):
    run_id = anna.run()
    model_id = anna.logged_model(run_id)
    for dataset, value in (("holdout", 0), ("train", 3)):
        anna.measure(run_id, model_id, ("errors", value, 0), dataset=(dataset, dataset))
    assert {row["value"] for row in registry.measurements(run_id, model_id).metrics} == {0, 3}


def test_history_follows_pages_up_to_limit(anna, registry, monkeypatch):
    monkeypatch.setattr(tracking, "METRICS_PER_PAGE", 2)
    run_id = anna.run(metrics=[("loss", 1, step) for step in range(5)])
    assert [row["step"] for row in registry.metric_history(run_id, "loss")] == [0, 1, 2, 3, 4]
    monkeypatch.setattr(tracking, "MAX_METRIC_VALUES", 4)
    with pytest.raises(RegistryUnavailable, match="exceeds the limit"):
        registry.metric_history(run_id, "loss")


def test_missing_run_has_no_history(registry):
    assert registry.metric_history("0" * 32, "loss") == []
