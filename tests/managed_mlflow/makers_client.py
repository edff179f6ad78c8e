"""``makers_client.py NAME FOLDER``: print what the MLflow client reads about a model, as JSON.

It runs in the maker's Python environment, and its variables select the service.
"""

import hashlib
import json
import sys
from pathlib import Path

import mlflow

name, folder = sys.argv[1:]
client = mlflow.MlflowClient()


def describe(number):
    version = client.get_model_version(name, number)
    run = client.get_run(version.run_id)
    model = client.get_logged_model(version.source.removeprefix("models:/"))
    root = Path(
        mlflow.artifacts.download_artifacts(
            f"models:/{name}/{number}", dst_path=f"{folder}/{number}"
        )
    )
    return {
        "run_id": version.run_id,
        "tags": version.tags,
        "metrics": {metric.key: metric.value for metric in model.metrics},
        "datasets": [row.dataset.digest for row in run.inputs.dataset_inputs],
        "files": {
            str(path.relative_to(root)): hashlib.sha256(path.read_bytes()).hexdigest()
            for path in root.rglob("*")
            if path.is_file() and path.name != "registered_model_meta"  # the client writes this one
        },
    }


numbers, token = [], None
while True:
    page = client.search_model_versions(f"name='{name}'", page_token=token)
    numbers += [str(version.version) for version in page]
    if not (token := page.token):
        break
aliases = {
    alias: int(number) for alias, number in client.get_registered_model(name).aliases.items()
}
print(
    json.dumps({"aliases": aliases, "versions": {number: describe(number) for number in numbers}})
)
