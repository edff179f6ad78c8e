"""Demo credit model versions, with their MLflow metadata and per-group metrics.

The MLflow server is fictional. Its data is imported directly, and the registry is then deactivated.
"""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from django.utils import timezone

from catalog.models import ArtifactVersion, Project, User, get_system_user
from devkit.demo.users import EMAIL_DOMAIN
from models_registry.actions.change_registry import change_registry
from models_registry.actions.complete_version_import import complete_version_import
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.import_models import import_registered_models
from models_registry.actions.import_versions import import_versions
from models_registry.actions.lease import claim_sync_lease, release_sync_lease
from models_registry.actions.vouch import vouch_for_version
from models_registry.clients.base import RemoteModel, RemoteRun, RemoteVersion
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.models import ModelVersion, Registry, RetrainingRequest
from models_registry.sync.digests import FileScan

MODEL_NAME: Final = "credit-model"
_HOLDER: Final = "worker"
_TRACKING_URL: Final = "https://mlflow.demo.example"
_IMAGE: Final = "registry.demo.example/credit-scoring/training@sha256:"
_FILES: Final = ("MLmodel", "conda.yaml", "model.skops", "python_env.yaml", "requirements.txt")
_GROUPS: Final = (
    ("sex", "female", 21_804),
    ("sex", "male", 26_407),
    ("age", "18-30", 9_312),
    ("age", "31-60", 28_950),
    ("age", "over 60", 9_949),
    ("region", "north", 17_420),
    ("region", "south", 30_791),
)


@dataclass(frozen=True)
class DemoTrainingRun:
    """The inputs and results of training one model version.

    Attributes:
        rates: the acceptance rate of each group in ``_GROUPS``.
        separation: the AUC of each group in ``_GROUPS``.
        loans: the training data revision, from which the dataset digest is derived.
        weak: trained outside the DVC pipeline, so only MLflow's weak digest is available.
    """

    number: int
    auc: float
    brier: float
    rates: tuple[float, ...]
    separation: tuple[float, ...]
    parameters: Mapping[str, str]
    loans: str
    is_dirty: bool | None = False
    weak: bool = False
    metrics: Mapping[str, float] = field(default_factory=dict)


_BASE_PARAMETERS: Final = {
    "algorithm": "gradient boosting", "learning_rate": "0.05", "max_depth": "4", "n_estimators": "400",
    "min_samples_leaf": "40", "subsample": "0.8", "seed": "20261", "features": "38",
}  # fmt: skip
DEMO_TRAINING_RUNS: Final = {
    training.number: training
    for training in (
        DemoTrainingRun(
            7, 0.781, 0.142,
            rates=(0.412, 0.468, 0.374, 0.463, 0.441, 0.447, 0.440),
            separation=(0.776, 0.784, 0.752, 0.788, 0.779, 0.790, 0.775),
            parameters=_BASE_PARAMETERS,
            loans="2019-2025",
            metrics={"log_loss": 0.447, "calibration_error": 0.031, "latency_ms": 11.0},
        ),
        DemoTrainingRun(
            8, 0.803, 0.137,
            rates=(0.429, 0.461, 0.391, 0.459, 0.437, 0.452, 0.441),
            separation=(0.801, 0.805, 0.769, 0.811, 0.798, 0.794, 0.808),
            parameters=_BASE_PARAMETERS | {"n_estimators": "600", "features": "41", "income": "verified"},
            loans="2019-2026-06",
            metrics={"log_loss": 0.431, "calibration_error": 0.024, "latency_ms": 13.5},
        ),
        DemoTrainingRun(
            9, 0.806, 0.131,
            rates=(0.433, 0.458, 0.398, 0.456, 0.438, 0.450, 0.443),
            separation=(0.803, 0.808, 0.771, 0.813, 0.801, 0.797, 0.811),
            parameters=_BASE_PARAMETERS
            | {"n_estimators": "600", "features": "41", "income": "verified", "calibration": "isotonic"},
            loans="2019-2026-06",
            is_dirty=True,
            metrics={"log_loss": 0.424, "calibration_error": 0.011, "latency_ms": 13.6},
        ),
        DemoTrainingRun(
            10, 0.802, 0.138,
            rates=(0.424, 0.466, 0.378, 0.465, 0.446, 0.456, 0.443),
            separation=(0.799, 0.804, 0.766, 0.810, 0.797, 0.796, 0.806),
            parameters=_BASE_PARAMETERS | {"n_estimators": "600", "features": "29", "income": "verified"},
            loans="2019-2026-06",
            weak=True,
            metrics={"log_loss": 0.436, "calibration_error": 0.027, "latency_ms": 9.2},
        ),
        DemoTrainingRun(
            11, 0.797, 0.139,
            rates=(0.401, 0.472, 0.332, 0.471, 0.455, 0.461, 0.437),
            separation=(0.793, 0.800, 0.741, 0.812, 0.797, 0.801, 0.795),
            parameters=_BASE_PARAMETERS | {"n_estimators": "300", "features": "29", "income": "declared"},
            loans="2019-2026-06",
            weak=True,
            metrics={"log_loss": 0.439, "calibration_error": 0.029, "latency_ms": 6.1},
        ),
    )
}  # fmt: skip


PRODUCTION_METRICS: Final = (
    (10.5, 0.780, 0.142), (8.5, 0.778, 0.143), (6.5, 0.773, 0.146), (4.5, 0.767, 0.151), (2.5, 0.759, 0.157),
)  # fmt: skip
"""Production monitoring results for model 7, as (days ago, AUC, Brier score)."""


def create_demo_registry(project: Project, *, by: User) -> Registry:
    """Create the fictional model registry and its registered model."""
    spec = RegistrySpec(tracking_url=_TRACKING_URL, name_pattern=MODEL_NAME)
    registry = create_registry(project, "laboratory", spec, by=by)
    _claim(registry)
    remote = RemoteModel(
        MODEL_NAME, created_at=timezone.now(), description="Scores consumer loan applications."
    )
    import_registered_models(
        registry, [remote], read_since=timezone.now(), holder=_HOLDER, by=get_system_user()
    )
    release_sync_lease(registry, holder=_HOLDER)
    return registry


def deactivate_demo_registry(registry: Registry) -> None:
    """Deactivate the registry so that workers do not try to sync it."""
    spec = RegistrySpec(tracking_url=_TRACKING_URL, name_pattern=MODEL_NAME, is_active=False)
    change_registry(registry, spec, by=get_system_user())


def import_model_version(
    registry: Registry,
    training: DemoTrainingRun,
    author: User,
    retraining_request: RetrainingRequest | None = None,
) -> ArtifactVersion:
    """Import a model version with its run and return the resulting artifact version."""
    email = f"{author.username}@{EMAIL_DOMAIN}"
    run = _build_run(
        training, email, {RETRAINING_TAG: retraining_request.own_id} if retraining_request else {}
    )
    remote = RemoteVersion(
        model=MODEL_NAME,
        number=training.number,
        created_at=timezone.now(),
        status="READY",
        source=f"s3://models/credit/{run.run_id}/model",
        run_id=run.run_id,
        registered_by=email,
    )
    _claim(registry)
    system_user = get_system_user()
    import_versions(registry, [remote], {run.run_id: run}, holder=_HOLDER, by=system_user)
    release_sync_lease(registry, holder=_HOLDER)
    model_version = ModelVersion.objects.get(model__registry=registry, number=training.number)
    artifact_version = complete_version_import(
        model_version, _build_files(training, remote.source), by=system_user
    ).artifact_version
    if artifact_version is None:
        raise RuntimeError("Cannot load the demo: the imported model version has no digest.")
    vouch_for_version(model_version, by=author)
    artifact_version.refresh_from_db()
    return artifact_version


def build_fairness_report(training: DemoTrainingRun) -> bytes:
    """Return a fairness report with per-group metrics."""
    slices = [
        {
            "attribute": attribute,
            "value": value,
            "n": n,
            "metrics": {"selection_rate": rate, "auc": auc},
        }
        for (attribute, value, n), rate, auc in zip(
            _GROUPS, training.rates, training.separation, strict=True
        )
    ]
    document = {
        "schema": "gatehouse.fairness/v1",
        "model": f"{MODEL_NAME} {training.number}",
        "dataset": {"name": "validation 2026-09", "digest": _digest("validation 2026-09")},
        "slices": slices,
    }
    return json.dumps(document).encode()


def _claim(registry: Registry) -> None:
    if claim_sync_lease(registry.pk, holder=_HOLDER) is None:
        raise RuntimeError("Cannot load the demo: another worker is syncing the model registry.")


def _build_run(training: DemoTrainingRun, email: str, extra_tags: Mapping[str, str]) -> RemoteRun:
    seed = hashlib.sha256(f"{MODEL_NAME} {training.number}".encode()).hexdigest()
    tags = {
        "mlflow.source.git.commit": seed[:40],
        "mlflow.source.git.branch": "main",
        "mlflow.source.git.repoURL": "https://git.demo.example/credit-scoring/credit-model",
        "gatehouse.image": _IMAGE + hashlib.sha256(b"training image").hexdigest(),
        **extra_tags,
    }
    if training.is_dirty is not None:
        tags["mlflow.source.git.dirty"] = str(training.is_dirty).lower()
    now = timezone.now()
    metrics = {"auc": training.auc, "brier": training.brier, **training.metrics}
    at = int(now.timestamp() * 1000)
    return RemoteRun(
        run_id=seed[:32],
        name=f"loans {training.loans}",
        experiment_id="4",
        status="FINISHED",
        began_at=now,
        ended_at=now,
        user=email,
        tags=tags,
        parameters=dict(training.parameters),
        metrics=[
            {"key": key, "value": value, "step": 0, "at": at} for key, value in metrics.items()
        ],
        datasets=[
            _build_dataset("loans", "training", training.loans, weak=training.weak),
            _build_dataset("validation", "validation", "validation 2026-09"),
        ],
    )


def _build_dataset(name: str, context: str, revision: str, *, weak: bool = False) -> dict[str, Any]:
    return {
        "name": name,
        "digest": _digest(revision)[7:15] if weak else _digest(revision),
        "strength": "weak" if weak else "strong",
        "source_type": "s3",
        "source": f"s3://lake/{revision.replace(' ', '-')}/data/{name}.parquet",
        "context": context,
        "columns": [],
    }


def _digest(text: str) -> str:
    return f"sha256:{hashlib.sha256(text.encode()).hexdigest()}"


def _build_files(training: DemoTrainingRun, uri: str) -> FileScan:
    files = [
        {
            "path": path,
            "size": 400 + 37 * len(path),
            "sha256": hashlib.sha256(f"{path} {training.number}".encode()).hexdigest(),
        }
        for path in _FILES
    ]
    return FileScan(
        uri,
        f"Gatehouse computed the digest from the model's {len(files)} files.",
        files=files,
        description={"flavors": {"sklearn": {"sklearn_version": "1.9.1"}}},
    )
