"""Train the demo credit model and log it to MLFLOW_TRACKING_URI.

This script runs in MLflow's virtual environment and, like a data scientist's own script, imports
nothing from Gatehouse.
"""

from dataclasses import dataclass
from typing import Any, Final

import mlflow
import numpy as np
import pandas as pd
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import accuracy_score, f1_score, precision_score, recall_score, roc_auc_score

MODEL_NAME: Final = "credit-risk"
_SEED: Final = 20261


@dataclass(frozen=True)
class TrainingRun:
    """The author, commit, data range and estimator of one training run."""

    user: str
    commit: str
    months: str
    rows: int
    model: Any
    is_dirty: bool = False


TRAINING_RUNS: Final = (
    TrainingRun(
        "meit", "5d1c" * 10, "2026-01 to 2026-06", 1500, LogisticRegression(C=0.5, max_iter=500)
    ),
    TrainingRun(
        "lvogt",
        "a94f" * 10,
        "2026-01 to 2026-09",
        2400,
        LogisticRegression(C=2.0, class_weight="balanced", max_iter=500),
    ),
)


def generate_loans(rows: int) -> pd.DataFrame:
    """Return synthetic loan data. The ``bad`` column marks defaults."""
    rng = np.random.default_rng(_SEED)
    frame = pd.DataFrame(
        {
            "income": rng.normal(3200, 900, rows).clip(800),
            "debt": rng.gamma(2.0, 2500, rows),
            "age": rng.integers(18, 80, rows).astype(float),
            "late_payments": rng.poisson(0.6, rows).astype(float),
        }
    )
    log_odds = frame["debt"] / frame["income"] * 0.5 + frame["late_payments"] * 0.9 - 1.8
    frame["bad"] = (rng.random(rows) < 1 / (1 + np.exp(-log_odds))).astype(int)
    return frame


def train(training_run: TrainingRun) -> None:
    """Train, evaluate, log and register one model version."""
    frame = generate_loans(training_run.rows)
    split = int(training_run.rows * 0.75)
    training, test = frame[:split], frame[split:]
    features = [name for name in frame.columns if name != "bad"]
    tags = {
        "mlflow.user": training_run.user,
        "mlflow.source.git.commit": training_run.commit,
        "mlflow.source.git.branch": "main",
        "mlflow.source.git.repoURL": "https://git.example.com/credit-scoring/credit-risk",
        "mlflow.source.git.dirty": str(training_run.is_dirty).lower(),
    }
    with mlflow.start_run(run_name=f"loans {training_run.months}", tags=tags):
        source = f"s3://lake/loans/{training_run.months.replace(' to ', '_')}.parquet"
        for part, context in ((training, "training"), (test, "validation")):
            data = mlflow.data.from_pandas(part, source=source, name="loans", targets="bad")
            mlflow.log_input(data, context=context)
        mlflow.log_params({**training_run.model.get_params(), "features": ", ".join(features)})
        model = training_run.model.fit(training[features], training["bad"])
        mlflow.log_metrics(evaluate(model, test[features], test["bad"]))
        signature = mlflow.models.infer_signature(test[features], model.predict(test[features]))
        mlflow.sklearn.log_model(
            model, name="model", signature=signature, registered_model_name=MODEL_NAME
        )


def evaluate(model: Any, features: pd.DataFrame, labels: pd.Series) -> dict[str, float]:
    """Return the model's classification metrics."""
    predictions, probabilities = model.predict(features), model.predict_proba(features)[:, 1]
    return {
        "auc": roc_auc_score(labels, probabilities),
        "accuracy": accuracy_score(labels, predictions),
        "f1": f1_score(labels, predictions),
        "precision": precision_score(labels, predictions, zero_division=0),
        "recall": recall_score(labels, predictions),
    }


def main() -> None:
    """Train the missing versions and make version 1 the champion."""
    client = mlflow.MlflowClient()
    existing_count = len(client.search_model_versions(f"name='{MODEL_NAME}'"))
    mlflow.set_experiment("credit-scoring")
    for training_run in TRAINING_RUNS[existing_count:]:
        train(training_run)
    if not existing_count:
        client.set_registered_model_alias(MODEL_NAME, "champion", "1")


if __name__ == "__main__":
    main()
