"""Webhook validation and runtime selection for KServe's InferenceService.

Modeled on kserve/kserve v0.20.0: ``pkg/apis/serving/v1beta1/inference_service_validation.go`` and
``config/runtimes``. Errors that the webhook does not check, such as an unsupported storage URI,
occur in the controller.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from devkit.sandbox_cluster import errors

KubernetesObject = dict[str, Any]

MODE_ANNOTATION = "serving.kserve.io/deploymentMode"
STOP_ANNOTATION = "serving.kserve.io/stop"
STORAGE_URI_ANNOTATION = "internal.serving.kserve.io/storage-initializer-sourceuri"
"""The pod annotation that contains the model's storage URI."""
SERVICE_LABEL = "serving.kserve.io/inferenceservice"
REVISION_LABEL = "serving.knative.dev/revision"

STANDARD, KNATIVE = "Standard", "Knative"
_LEGACY_MODES = {"RawDeployment": STANDARD, "Serverless": KNATIVE}
_MAX_PERCENT = 100
_NAME_PATTERN = "[a-z]([-a-z0-9]*[a-z0-9])?"
_AUTOSCALING_FIELDS = ("maxReplicas", "scaleTarget", "scaleMetric", "autoScaling")


@dataclass(frozen=True)
class Runtime:
    """A serving runtime of the cluster."""

    name: str
    protocols: tuple[str, ...]
    formats: frozenset[str]


def _runtime(name: str, protocols: str, formats: str) -> Runtime:
    return Runtime(name, tuple(protocols.split()), frozenset(formats.split()))


RUNTIMES = (
    _runtime("kserve-mlserver", "v2", "sklearn xgboost lightgbm mlflow"),
    _runtime("kserve-sklearnserver", "v1 v2", "sklearn"),
    _runtime("kserve-xgbserver", "v1 v2", "xgboost"),
    _runtime("kserve-lgbserver", "v1 v2", "lightgbm"),
    _runtime("kserve-openvino", "v1 v2 grpc-v2", "openvino onnx tensorflow"),
    _runtime("kserve-tensorflow-serving", "v1 grpc-v1", "tensorflow"),
    _runtime("kserve-torchserve", "v1 v2 grpc-v2", "pytorch"),
    _runtime("kserve-huggingfaceserver", "v2 v1", "huggingface"),
    _runtime("kserve-paddleserver", "v1 v2", "paddle"),
    _runtime("kserve-pmmlserver", "v1 v2", "pmml"),
    _runtime("kserve-tritonserver", "v2 grpc-v2", "tensorrt onnx tensorflow triton"),
)
"""The runtimes in KServe's order of preference."""


def get_mode(body: KubernetesObject) -> str:
    """Return the service's deployment mode, translating legacy names."""
    mode = str((body["metadata"].get("annotations") or {}).get(MODE_ANNOTATION) or STANDARD)
    return _LEGACY_MODES.get(mode, mode)


def is_stopped(body: KubernetesObject) -> bool:
    return (body["metadata"].get("annotations") or {}).get(STOP_ANNOTATION) == "true"


def get_model(predictor: KubernetesObject) -> KubernetesObject:
    model = predictor.get("model")
    return model if isinstance(model, dict) else {}


def get_predictor(body: KubernetesObject) -> KubernetesObject:
    predictor = (body.get("spec") or {}).get("predictor")
    return predictor if isinstance(predictor, dict) else {}


def get_canaries(body: KubernetesObject) -> list[KubernetesObject]:
    canaries = (body.get("spec") or {}).get("canary")
    return canaries if isinstance(canaries, list) else []


def get_storage_uri(predictor: KubernetesObject) -> str:
    return str(get_model(predictor).get("storageUri") or "")


def check(body: KubernetesObject, before: KubernetesObject | None) -> None:
    """Validate a service and raise the same 403 error as KServe's validating webhook."""
    error = (before and _validate_update(body, before)) or _validate_spec(body)
    if error:
        raise errors.forbidden(
            'admission webhook "inferenceservice.kserve-webhook-server.validator" denied the '
            f"request: {error}"
        )


def _validate_update(body: KubernetesObject, before: KubernetesObject) -> str:
    previous_mode = (before.get("status") or {}).get("deploymentMode")
    if previous_mode and get_mode(body) != previous_mode:
        return (
            f"update rejected: deploymentMode cannot be changed from '{previous_mode}' to "
            f"'{get_mode(body)}'"
        )
    old, new = get_predictor(before), get_predictor(body)
    if old.get("name") != new.get("name") and get_storage_uri(old) == get_storage_uri(new):
        return "predictor.name change requires a model change (e.g. storageUri)"
    return ""


def _validate_spec(body: KubernetesObject) -> str:
    name, predictor = body["metadata"]["name"], get_predictor(body)
    if not re.fullmatch(_NAME_PATTERN, name):
        return (
            f'the InferenceService "{name}" is invalid: a InferenceService name must consist of lower '
            "case alphanumeric characters or '-', and must start with alphabetical character. (e.g. "
            f'"my-name" or "abc-123", regex used for validation is \'{_NAME_PATTERN}\')'
        )
    if get_model(predictor).get("name"):
        return "the 'name' field is not allowed in standard predictor"
    max_replicas = predictor.get("maxReplicas") or 0
    if 0 < max_replicas < _min_replicas(predictor):
        return "'MinReplicas' cannot be greater than MaxReplicas"
    return next(_validate_canaries(body), "") if get_canaries(body) else ""


def _min_replicas(predictor: KubernetesObject) -> int:
    replicas: int | None = predictor.get("minReplicas")
    return 1 if replicas is None else replicas


def _validate_canaries(body: KubernetesObject) -> Iterator[str]:
    if get_mode(body) != STANDARD:
        yield "canary is only supported in Standard deployment mode"
    stable, names = get_predictor(body), set[str]()
    for number, canary in enumerate(get_canaries(body)):
        name = canary["predictor"].get("name") or ""
        if not name:
            yield f"canary[{number}] predictor.name is required"
        if name in names:
            yield f'canary predictor.name "{name}" is duplicated'
        if name == stable.get("name"):
            yield f'canary predictor.name "{name}" conflicts with stable predictor name'
        names.add(name)
        yield from (f'canary "{name}" {error}' for error in _validate_canary(canary, stable))
    total = sum(entry["trafficPercent"] for entry in get_canaries(body))
    if total > _MAX_PERCENT:
        yield f"sum of canary trafficPercent values ({total}) must be <= 100"


def _validate_canary(canary: KubernetesObject, stable: KubernetesObject) -> Iterator[str]:
    predictor = canary["predictor"]
    for field in _AUTOSCALING_FIELDS:
        if predictor.get(field):
            yield f"must not set {field} (canary uses fixed replicas)"
    replicas, stable_replicas = predictor.get("minReplicas"), _min_replicas(stable)
    if replicas is not None and replicas > stable_replicas:
        yield f"minReplicas ({replicas}) must not exceed stable predictor minReplicas ({stable_replicas})"


# Runtime selection


@dataclass(frozen=True)
class InvalidPredictorError(Exception):
    """The controller cannot build a predictor.

    ``reason`` and ``failure_message``, if set, appear in the service's ``modelStatus``.
    """

    message: str
    reason: str = ""
    failure_message: str = ""


SUPPORTED_SCHEMES = ("gs://", "s3://", "pvc://", "file://", "https://", "http://", "hdfs://", "webhdfs://",
            "oci://", "oci+native://", "oci+fetch://", "hf://")  # fmt: skip


def select_runtime(predictor: KubernetesObject) -> str:
    """Return the name of the runtime for a predictor, or raise ``InvalidPredictorError``."""
    storage_uri = get_storage_uri(predictor)
    if re.search(r"\w+?://", storage_uri) and not storage_uri.startswith(SUPPORTED_SCHEMES):
        raise InvalidPredictorError(
            "StorageURI not supported: storageUri, must be one of: "
            f"[{', '.join(SUPPORTED_SCHEMES)}] or match "
            "https://{}.blob.core.windows.net/{}/{} or be an absolute or relative local path. StorageUri "
            f"[{storage_uri}] is not supported"
        )
    model = get_model(predictor)
    model_format = (model.get("modelFormat") or {}).get("name") or ""
    return (
        _check_named_runtime(model, model_format)
        if model.get("runtime")
        else _auto_select_runtime(model, model_format)
    )


def _check_named_runtime(model: KubernetesObject, model_format: str) -> str:
    name, protocol = str(model["runtime"]), model.get("protocolVersion")
    runtime = next((runtime for runtime in RUNTIMES if runtime.name == name), None)
    if runtime is None:
        raise InvalidPredictorError(
            f"No ServingRuntimes or ClusterServingRuntimes with the name: {name}",
            "RuntimeNotRecognized",
            "Waiting for runtime to become available",
        )
    unsupported = "protocol version" if protocol and protocol not in runtime.protocols else ""
    unsupported = unsupported or ("" if model_format in runtime.formats else "framework/version")
    if unsupported:
        raise InvalidPredictorError(
            f"specified runtime {name} does not support specified {unsupported}",
            "NoSupportingRuntime",
            f"Specified runtime does not support specified {unsupported}",
        )
    return name


def _auto_select_runtime(model: KubernetesObject, model_format: str) -> str:
    """Select a runtime automatically. The protocol defaults to v1, as in ``ModelSpec.GetProtocol``."""
    protocol = model.get("protocolVersion") or ("v2" if model_format == "triton" else "v1")
    for runtime in RUNTIMES:
        if model_format in runtime.formats and protocol in runtime.protocols:
            return runtime.name
    raise InvalidPredictorError(
        f"no runtime found to support predictor with model type: {{{model_format} <nil>}}",
        "NoSupportingRuntime",
        "No runtime found to support specified framework/version",
    )
