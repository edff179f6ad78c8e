"""Log models with MLflow's own client, and print the values that it returns for each registered name.

Usage: log_evaluations.py PREFIX SEED...
"""

import json
import random
import sys
from pathlib import Path

import mlflow
import pandas as pd
from sklearn.dummy import DummyClassifier

PREFIX, *SEEDS = sys.argv[1:]
KEYS = ("accuracy", "val/loss", "f1")
# MLflow names every dataset "dataset" by default.
DATASETS = [None] + [
    mlflow.data.from_pandas(pd.DataFrame({"x": [index]}), name=name)
    for index, name in enumerate(("holdout", "train", None, None))
]
client = mlflow.MlflowClient()
logged_for = {}
"""The values that this script logged for each model. MLflow also copies other models' values to it."""


def log_model(**options):
    model = DummyClassifier().fit([[0], [1]], [0, 1])
    info = mlflow.sklearn.log_model(
        model, name="model", pip_requirements=[], serialization_format="pickle", **options
    )
    logged_for[info.model_id] = set()
    return info.model_id


def evaluate(rng, model_id):
    for _ in range(rng.randrange(6)):
        value = rng.random()
        logged_for[model_id].add(value)
        mlflow.log_metric(
            rng.choice(KEYS),
            value,
            step=rng.choice((0, 0, 1, 5)),
            model_id=model_id,
            dataset=rng.choice(DATASETS),
        )


def read_latest(model_id, runs):
    rows = [
        row
        for row in client.get_logged_model(model_id).metrics or ()
        if row.value in logged_for[model_id]
    ]
    rows.sort(key=lambda row: (runs.index(row.run_id), row.step, row.timestamp))
    latest = {(row.key, row.dataset_digest): row for row in rows}
    # An evaluation at step 0 after a higher step must pass too, so the lower value decides.
    later = {
        (row.key, row.dataset_digest): row
        for row in rows
        if row.step == 0 and row.timestamp > latest[row.key, row.dataset_digest].timestamp
    }
    return {
        f"{row.key} {row.dataset_digest or ''}": min(row.value, later.get(series, row).value)
        for series, row in latest.items()
    }


def train(seed):
    rng, models = random.Random(seed), {}
    with mlflow.start_run() as run:
        for index in range(rng.randint(2, 4)):
            name = f"{PREFIX}-{seed}-{index}"
            models[name] = log_model(
                step=rng.choice((0, 0, 1)), params={"index": index}, registered_model_name=name
            )
            for model_id in rng.choices(list(models.values()), k=2):
                evaluate(rng, model_id)
    source = rng.choice(list(models))
    for name in (f"{source}-copy", f"{source}-copy-copy"):
        client.copy_model_version(f"models:/{source}/1", name)
        models[name], source = models[source], name
    return rng, models, [run.info.run_id]


def train_without_model_ids():
    """Return the values that must decide a gate, where MLflow chooses the model itself."""
    with mlflow.start_run():
        for name, value in (("weak", 0.4), ("good", 0.9)):
            log_model(registered_model_name=f"{PREFIX}-{name}")
            mlflow.log_metrics({"accuracy": value})
    with mlflow.start_run():
        mlflow.log_metric("accuracy", 0.8)
        mlflow.log_metric("f1", 0.7, step=3)
        log_model(registered_model_name=f"{PREFIX}-only")
    with mlflow.start_run():
        for step, value in enumerate((0.85, 0.7, 0.5)):
            mlflow.log_metric("accuracy", value, step=step)
        log_model(registered_model_name=f"{PREFIX}-epochs")
    with mlflow.start_run():
        for name, value in (("first", 0.4), ("second", 0.9)):
            log_model(registered_model_name=f"{PREFIX}-{name}")
            mlflow.log_metric("accuracy", value)
    with mlflow.start_run():
        for dataset, value in zip(DATASETS[1:], (0.55, 1.0), strict=False):
            mlflow.log_metric("accuracy", value, dataset=dataset)
        log_model(registered_model_name=f"{PREFIX}-datasets")
    with mlflow.start_run():
        mlflow.log_metric("accuracy", 0.99)
        log_model(registered_model_name=f"{PREFIX}-after")
        mlflow.log_metric("accuracy", 0.6)
    with mlflow.start_run() as run:  # as MLflow 2 did
        for step, value in enumerate((0.5, 0.6)):
            mlflow.log_metric("accuracy", value, step=step)
        for dataset, value in zip(DATASETS[1:], (0.3, 1.0), strict=False):
            mlflow.log_metric("f1", value, dataset=dataset)
        mlflow.log_text("flavors: {}", "model/MLmodel")
        client.create_registered_model(f"{PREFIX}-run")
        client.create_model_version(
            f"{PREFIX}-run", mlflow.get_artifact_uri("model"), run.info.run_id
        )
    # The client of 3.12 links no value to a model that was logged before it.
    is_linked = client.get_logged_model(next(iter(logged_for))).metrics
    return {
        f"{PREFIX}-weak": {"accuracy ": 0.4} if is_linked else {},
        f"{PREFIX}-good": {"accuracy ": 0.9} if is_linked else {},
        f"{PREFIX}-only": {"accuracy ": 0.8, "f1 ": 0.7},
        f"{PREFIX}-run": {"accuracy ": 0.6, "f1 ": 0.3},
        f"{PREFIX}-epochs": {"accuracy ": 0.5},
        f"{PREFIX}-first": {"accuracy ": 0.4} if is_linked else {},
        f"{PREFIX}-after": {"accuracy ": 0.6},
        f"{PREFIX}-second": {},
        f"{PREFIX}-datasets": {"accuracy ": 0.55},
    }


def main():
    # A directory that the server does not proxy, so that files can be listed only by logged model.
    mlflow.set_experiment(
        experiment_id=client.create_experiment(PREFIX, Path(PREFIX).resolve().as_uri())
    )
    expected, trainings = train_without_model_ids(), [train(seed) for seed in SEEDS]
    while True:
        for _, models, runs in trainings:
            expected |= {name: read_latest(model_id, runs) for name, model_id in models.items()}
        print(json.dumps(expected), flush=True)
        if not sys.stdin.readline():
            return
        for rng, models, runs in trainings:
            with mlflow.start_run() as run:
                runs.append(run.info.run_id)
                for model_id in rng.choices(list(models.values()), k=3):
                    evaluate(rng, model_id)


if __name__ == "__main__":
    main()
