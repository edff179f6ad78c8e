"""KServe's InferenceService: what its webhook refuses, and which runtime serves which model.

After kserve/kserve: ``pkg/apis/serving/v1beta1/inference_service_validation.go`` and ``config/runtimes`` of
v0.20.0. What the webhook does not look at, such as an address that nothing can load, fails in the controller.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from devkit.sandbox_cluster import errors

Object = dict[str, Any]

MODE = "serving.kserve.io/deploymentMode"
STOP = "serving.kserve.io/stop"
SOURCE = "internal.serving.kserve.io/storage-initializer-sourceuri"
"""The annotation by which a pod says which model it was told to load."""
SERVICE_LABEL = "serving.kserve.io/inferenceservice"
REVISION_LABEL = "serving.knative.dev/revision"

STANDARD, KNATIVE = "Standard", "Knative"
_FORMER_NAMES = {"RawDeployment": STANDARD, "Serverless": KNATIVE}
_ALL = 100
_NAME = "[a-z]([-a-z0-9]*[a-z0-9])?"
_FIXED = ("maxReplicas", "scaleTarget", "scaleMetric", "autoScaling")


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
"""In the order in which KServe prefers them for a format."""


def mode_of(body: Object) -> str:
    """Answer how the service is deployed, by today's name."""
    said = str((body["metadata"].get("annotations") or {}).get(MODE) or STANDARD)
    return _FORMER_NAMES.get(said, said)


def is_stopped(body: Object) -> bool:
    return (body["metadata"].get("annotations") or {}).get(STOP) == "true"


def model_of(predictor: Object) -> Object:
    model = predictor.get("model")
    return model if isinstance(model, dict) else {}


def predictor_of(body: Object) -> Object:
    predictor = (body.get("spec") or {}).get("predictor")
    return predictor if isinstance(predictor, dict) else {}


def canaries_of(body: Object) -> list[Object]:
    canaries = (body.get("spec") or {}).get("canary")
    return canaries if isinstance(canaries, list) else []


def address_of(predictor: Object) -> str:
    return str(model_of(predictor).get("storageUri") or "")


def check(body: Object, before: Object | None) -> None:
    """Refuse as KServe's validating webhook does: 403, in its words."""
    complaint = (before and _changed(body, before)) or _complaint(body)
    if complaint:
        raise errors.forbidden(
            'admission webhook "inferenceservice.kserve-webhook-server.validator" denied the '
            f"request: {complaint}"
        )


def _changed(body: Object, before: Object) -> str:
    known = (before.get("status") or {}).get("deploymentMode")
    if known and mode_of(body) != known:
        return (
            f"update rejected: deploymentMode cannot be changed from '{known}' to '{mode_of(body)}'"
        )
    old, new = predictor_of(before), predictor_of(body)
    if old.get("name") != new.get("name") and address_of(old) == address_of(new):
        return "predictor.name change requires a model change (e.g. storageUri)"
    return ""


def _complaint(body: Object) -> str:
    name, predictor = body["metadata"]["name"], predictor_of(body)
    if not re.fullmatch(_NAME, name):
        return (
            f'the InferenceService "{name}" is invalid: a InferenceService name must consist of lower '
            "case alphanumeric characters or '-', and must start with alphabetical character. (e.g. "
            f'"my-name" or "abc-123", regex used for validation is \'{_NAME}\')'
        )
    if model_of(predictor).get("name"):
        return "the 'name' field is not allowed in standard predictor"
    most = predictor.get("maxReplicas") or 0
    if 0 < most < _least(predictor):
        return "'MinReplicas' cannot be greater than MaxReplicas"
    return next(_complaints_of_canaries(body), "") if canaries_of(body) else ""


def _least(predictor: Object) -> int:
    found: int | None = predictor.get("minReplicas")
    return 1 if found is None else found


def _complaints_of_canaries(body: Object) -> Iterator[str]:
    if mode_of(body) != STANDARD:
        yield "canary is only supported in Standard deployment mode"
    stable, names = predictor_of(body), set[str]()
    for number, canary in enumerate(canaries_of(body)):
        name = canary["predictor"].get("name") or ""
        if not name:
            yield f"canary[{number}] predictor.name is required"
        if name in names:
            yield f'canary predictor.name "{name}" is duplicated'
        if name == stable.get("name"):
            yield f'canary predictor.name "{name}" conflicts with stable predictor name'
        names.add(name)
        yield from (f'canary "{name}" {each}' for each in _complaints_of_canary(canary, stable))
    total = sum(each["trafficPercent"] for each in canaries_of(body))
    if total > _ALL:
        yield f"sum of canary trafficPercent values ({total}) must be <= 100"


def _complaints_of_canary(canary: Object, stable: Object) -> Iterator[str]:
    predictor = canary["predictor"]
    for field in _FIXED:
        if predictor.get(field):
            yield f"must not set {field} (canary uses fixed replicas)"
    wanted, most = predictor.get("minReplicas"), _least(stable)
    if wanted is not None and wanted > most:
        yield f"minReplicas ({wanted}) must not exceed stable predictor minReplicas ({most})"


# Which runtime serves a model


@dataclass(frozen=True)
class Unserved(Exception):
    """The controller cannot make anything of a predictor.

    ``reason`` and ``failure_message`` are what the service's ``modelStatus`` says of it, if anything.
    """

    message: str
    reason: str = ""
    failure_message: str = ""


LOADABLE = ("gs://", "s3://", "pvc://", "file://", "https://", "http://", "hdfs://", "webhdfs://",
            "oci://", "oci+native://", "oci+fetch://", "hf://")  # fmt: skip


def runtime_of(predictor: Object) -> str:
    """Answer the name of the runtime that serves a predictor. Raise ``Unserved``."""
    address = address_of(predictor)
    if re.search(r"\w+?://", address) and not address.startswith(LOADABLE):
        raise Unserved(
            f"StorageURI not supported: storageUri, must be one of: [{', '.join(LOADABLE)}] or match "
            "https://{}.blob.core.windows.net/{}/{} or be an absolute or relative local path. StorageUri "
            f"[{address}] is not supported"
        )
    model = model_of(predictor)
    wanted = (model.get("modelFormat") or {}).get("name") or ""
    return _named(model, wanted) if model.get("runtime") else _chosen(model, wanted)


def _named(model: Object, wanted: str) -> str:
    name, protocol = str(model["runtime"]), model.get("protocolVersion")
    runtime = next((each for each in RUNTIMES if each.name == name), None)
    if runtime is None:
        raise Unserved(
            f"No ServingRuntimes or ClusterServingRuntimes with the name: {name}",
            "RuntimeNotRecognized",
            "Waiting for runtime to become available",
        )
    lacks = "protocol version" if protocol and protocol not in runtime.protocols else ""
    lacks = lacks or ("" if wanted in runtime.formats else "framework/version")
    if lacks:
        raise Unserved(
            f"specified runtime {name} does not support specified {lacks}",
            "NoSupportingRuntime",
            f"Specified runtime does not support specified {lacks}",
        )
    return name


def _chosen(model: Object, wanted: str) -> str:
    """A model that names no protocol counts as one of the first (``ModelSpec.GetProtocol``)."""
    protocol = model.get("protocolVersion") or ("v2" if wanted == "triton" else "v1")
    for runtime in RUNTIMES:
        if wanted in runtime.formats and protocol in runtime.protocols:
            return runtime.name
    raise Unserved(
        f"no runtime found to support predictor with model type: {{{wanted} <nil>}}",
        "NoSupportingRuntime",
        "No runtime found to support specified framework/version",
    )
