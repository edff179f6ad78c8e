"""Model bytes downloaded to recheck 1,000 unchanged deployed models, against a real MLflow server.

Requires ``.venv-mlflow`` (`make mlflow`) or MLFLOW_PYTHON, and is skipped otherwise.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import requests

from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from benchmarks.scenarios.models import start_mlflow
from catalog.actions.create_environment import create_environment
from devkit.launcher.mlflow import find_mlflow_python
from models_registry.clients.registries.mlflow import transport
from models_registry.clients.registries.mlflow.files import DOWNLOAD_PATH
from models_registry.models import IntegrityOutcome, ModelVersion
from releases.actions.create_release import MAX_RELEASE_ITEMS
from tests import factories
from tests.models_registry import scenario as registries
from tests.models_registry.integrity import scenario as deployments
from tests.support import mlflow_writer

_UNTYPED_FACTORIES: Any = factories
_UNTYPED_REGISTRIES: Any = registries
_UNTYPED_DEPLOYMENTS: Any = deployments
_UNTYPED_WRITER: Any = mlflow_writer.MlflowWriter
_WEIGHTS_BYTES = 100_000


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Import and deploy the models, then check them with and without the stored ETags."""
    python = find_mlflow_python()
    if python is None:
        print("    skipped: MLflow is not installed. Install it with:  make mlflow")
        return
    count = 1000 if context.rounds > 3 else 20  # noqa: PLR2004 -- not a quick run
    # One worker answers sequential requests about three times as fast as the default four.
    server = start_mlflow(context, python, "mlflow-integrity", workers=1)
    model_project = _deploy_models(server.url, count)
    versions = ModelVersion.objects.filter(model__registry=model_project.registry)
    versions.update(file_fingerprints={})
    all_bytes, read_seconds = _recheck(model_project, count)
    downloaded, seconds = _recheck(model_project, count)
    assert all_bytes > count * _WEIGHTS_BYTES, "downloads were not counted"
    assert {version.integrity for version in versions} == {IntegrityOutcome.SAME}
    yield Row(
        f"recheck {count:,} unchanged deployed models / reading every file: bytes downloaded",
        f"{all_bytes:,}", f"{downloaded:,}", downloaded, at_most=0,
    )  # fmt: skip
    yield Row(
        f"recheck {count:,} unchanged deployed models / reading every file: time",
        f"{read_seconds:.1f} s", f"{seconds:.1f} s", seconds / read_seconds,
    )  # fmt: skip


def _deploy_models(url: str, count: int) -> Any:
    writer = _UNTYPED_WRITER(url)
    for name in (f"served-{number}" for number in range(count)):
        writer.model(name)
        run_id = writer.run()
        folder = f"0/{run_id}/artifacts/model"
        writer.file(f"{folder}/MLmodel", registries.MLMODEL.encode())
        writer.file(f"{folder}/model.skops", os.urandom(_WEIGHTS_BYTES))
        writer.version(name, source=f"mlflow-artifacts:/{folder}", run_id=run_id)
    writer.close()
    model_project = _UNTYPED_REGISTRIES.RegistryScenario.make(url)
    model_project.sync()
    versions = list(ModelVersion.objects.filter(model__registry=model_project.registry))
    for start in range(0, count, MAX_RELEASE_ITEMS):
        # On a manual target, only the models of the latest release count as deployed.
        name = f"site-{start}"
        create_environment(
            model_project.project, name=name, tier="staging", by=_UNTYPED_FACTORIES.admin()
        )
        environment = _UNTYPED_DEPLOYMENTS.open_environment(model_project.project, name)
        model_project.sync()  # no worker syncs here, and an old sync blocks deployments
        _UNTYPED_DEPLOYMENTS.deploy(environment, *versions[start : start + MAX_RELEASE_ITEMS])
    return model_project


def _recheck(model_project: Any, count: int) -> tuple[int, float]:
    """Return the bytes of model files that a round of checks downloads, and its duration."""
    started_at = time.perf_counter()
    with _record_downloads() as sizes:
        assert _UNTYPED_DEPLOYMENTS.recheck(model_project.registry) == count
    return sum(sizes), time.perf_counter() - started_at


@contextmanager
def _record_downloads() -> Iterator[list[int]]:
    sizes: list[int] = []

    def record(response: requests.Response, **_: Any) -> None:
        if response.request.method == "GET" and DOWNLOAD_PATH in response.url:
            sizes.append(int(response.headers["Content-Length"]))

    session = transport.get_session(os.getpid())
    session.hooks["response"].append(record)
    try:
        yield sizes
    finally:
        session.hooks["response"].remove(record)
