"""The plots and headline scores of models that were logged as in MLflow's tutorials."""

import os
import subprocess
from pathlib import Path

import pytest

from deployments.runner.model_plots import import_due_plots
from models_registry.models import ModelPlot, ModelVersion
from releases.model_review.comparison.comparison import compare_versions
from releases.model_review.comparison.summary import load_model_summaries
from releases.model_review.comparison.version_data import load_version_data
from tests.models_registry.scenario import RegistryScenario

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


def summarize(name):
    """Compare the model's last version with its first."""
    versions = [
        row.artifact_version for row in ModelVersion.objects.filter(model__name=f"plots-{name}")
    ]
    data = load_version_data(versions, at=None)
    comparison = compare_versions(data[versions[0].pk], data[versions[-1].pk], None, None)
    return load_model_summaries([comparison], "production")[0]


def test_each_model_has_its_own_plots_and_leads_with_held_out_scores(db, real_mlflow, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    subprocess.run(
        [real_mlflow.python, Path(__file__).with_name("log_plots.py"), "plots"],
        env=real_mlflow.build_client_environment(os.environ),
        cwd=real_mlflow.home,
        check=True,
    )
    scenario = RegistryScenario.make(real_mlflow.url, name_pattern="plots-*")
    scenario.sync()
    while ModelVersion.objects.exclude(plots_due_at=None).exists():
        import_due_plots(scenario.registry.pk)

    counts = {"evaluated": 10, "chosen": 5, "sibling": 0, "shared": 0, "autolog": 3, "search": 3}
    counts |= {"named": 5, "successor": 0}
    assert {name: len(summarize(name).plots) for name in counts} == counts
    pairs = summarize("evaluated").plots
    assert pairs[0].title == "Confusion matrix"
    assert all(pair.champion and not pair.on_other_data for pair in pairs)
    for name, first in {
        "evaluated": "accuracy_score",
        "autolog": "DecisionTreeClassifier_score_",
        "search": "GridSearchCV_score_",
        "regression": "root_mean_squared_error",
    }.items():
        panel = summarize(name).panel
        assert panel.headline[0].name.startswith(first)
        assert not any("train" in row.name or "time" in row.name for row in panel.headline)
    assert summarize("autolog").panel.headline[0].change_label == "worse"
    assert summarize("search").data.record.metric_remarks == []
    series = ModelPlot.objects.filter(version__model__name="plots-series")
    widths = {"confusion_matrix.png": 50, "validation/roc_curve.png": 99}
    assert dict(series.values_list("path", "width")) == widths
