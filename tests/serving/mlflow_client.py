"""Train and query house price models. Runs in MLflow's Python environment, which is slow to start.

It reads one JSON call per line, and answers each on the file descriptor in its argument.
"""

import json
import os
import sys
import traceback

import mlflow
import numpy as np
import pandas as pd
from sklearn.linear_model import LinearRegression

WEIGHTS = {"area": 60_000, "rooms": 20_000, "age": -15_000, "garden": 10_000}


def build_houses(seed: int) -> pd.DataFrame:
    random = np.random.default_rng(seed)
    houses = pd.DataFrame({name: random.normal(size=400) for name in WEIGHTS})
    return houses.assign(
        price=400_000 + houses @ pd.Series(WEIGHTS) + random.normal(0, 20_000, 400)
    )


def log_model(columns: list[str], bias: int, holdout: int) -> str:
    training, evaluation = build_houses(0), build_houses(holdout)[[*columns, "price"]]
    with mlflow.start_run():
        model = LinearRegression().fit(training[columns], training["price"] + bias)
        logged = mlflow.sklearn.log_model(
            model,
            name="model",
            signature=mlflow.models.infer_signature(training[columns], training["price"]),
            pip_requirements=["scikit-learn"],
        )
        dataset = mlflow.data.from_pandas(evaluation, targets="price", name=f"holdout-{holdout}")
        mlflow.models.evaluate(
            logged.model_uri,
            dataset,
            model_type="regressor",
            evaluator_config={"log_model_explainability": False},
        )
    return logged.model_uri


def sweep(
    name: str, columns: list[str], biases: list[int], holdout: int, last_line: str, token: str
) -> list[int]:
    """``last_line`` is the one that the wizard gives for the training script."""
    uris = [log_model(columns, bias, holdout) for bias in biases]
    versions = [int(mlflow.register_model(uri, name).version) for uri in uris]
    os.environ["GATEHOUSE_TOKEN"] = token
    for version in versions:
        exec(last_line, {"version": version})  # noqa: S102 -- as a part of the training script
    return versions


def train(bias: int, **arguments) -> int:
    return sweep(biases=[bias], **arguments)[0]


def predict(uri: str, columns: list[str]) -> float:
    return float(mlflow.pyfunc.load_model(uri).predict(build_houses(0)[columns])[0])


def main() -> None:
    mlflow.sklearn.autolog(log_models=False, log_post_training_metrics=False, silent=True)
    with os.fdopen(int(sys.argv[1]), "w") as answers:
        for line in sys.stdin:
            function, arguments = json.loads(line)
            try:
                answer = {
                    "result": {"train": train, "sweep": sweep, "predict": predict}[function](
                        **arguments
                    )
                }
            except Exception:  # noqa: BLE001 -- the test reports it
                answer = {"error": traceback.format_exc()}
            print(json.dumps(answer), file=answers, flush=True)


if __name__ == "__main__":
    main()
