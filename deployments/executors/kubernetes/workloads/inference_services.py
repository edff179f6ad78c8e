"""An InferenceService, by which KServe serves a model."""

import re
from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from catalog.models import ArtifactKind, ArtifactVersion
from catalog.validation import check_fields
from deployments.clients.cluster import Workload, WorkloadKind
from deployments.clients.serving import ServingMode
from deployments.errors import TargetRefused
from deployments.executors.kubernetes.addresses import why_not_loadable
from deployments.executors.kubernetes.models import ModelPlacement
from deployments.executors.kubernetes.workloads.port import BoundWorkload, KnownModels, Versions
from deployments.executors.port import DefiniteNo, Document
from deployments.models import Target, WorkloadBinding
from models_registry.models import ModelVersion

SERVICE_NAME = re.compile(r"[a-z]([a-z0-9-]{0,38}[a-z0-9])?")
"""KServe makes longer names out of it, which must fit into the 63 characters of a host name."""
MOST_PARTS = 10
FORMATS_OF_FLAVOURS = {
    "python_function": "mlflow",
    "sklearn": "sklearn",
    "xgboost": "xgboost",
    "lightgbm": "lightgbm",
    "tensorflow": "tensorflow",
    "onnx": "onnx",
    "transformers": "huggingface",
}
"""KServe's format by MLflow's flavour, the best first: its MLflow runtime loads what MLflow saved."""


class InferenceServiceWorkload(BoundWorkload):
    """It serves one model."""

    kind = WorkloadKind.INFERENCE_SERVICE
    artifact_kind = ArtifactKind.MODEL
    rule = "an InferenceService serves a model"
    columns = (
        "model_format",
        "runtime",
        "serving_mode",
        "canary_percents",
        "canary_hold_seconds",
    )

    def check(self, binding: WorkloadBinding, target: Target) -> None:
        """KServe would take its name, its mode and its canary."""
        if binding.serving_mode not in list(ServingMode):
            raise TargetRefused.of("serving_mode", f"Use one of {', '.join(ServingMode)}.")
        named = [name for name in ("model_format", "runtime") if getattr(binding, name)]
        check_fields(binding, "canary_hold_seconds", *named)
        if not SERVICE_NAME.fullmatch(binding.workload):
            raise TargetRefused.of(
                "workload",
                "Use 1 to 40 lower-case letters, digits and hyphens, beginning with a letter, as KServe "
                "names its services.",
            )
        _check_canary(binding, target)

    def signed(self, binding: WorkloadBinding) -> Document:
        """How it is served, and how a new model takes over."""
        return {
            "model_format": binding.model_format,
            "runtime": binding.runtime,
            "serving_mode": binding.serving_mode,
            "canary_percents": list(binding.canary_percents),
            "canary_hold_seconds": binding.canary_hold_seconds,
        }

    def placement(
        self,
        target: Target,
        bindings: Sequence[WorkloadBinding],
        versions: Versions,
        known: KnownModels,
    ) -> ModelPlacement:
        """The one binding of the service."""
        (binding,) = bindings
        version = versions[binding.artifact_id]
        model = known.get(version.pk)
        return ModelPlacement(
            workload=Workload(target.namespace, binding.workload, self.kind),
            storage_uri=model_address(version, model),
            digest=version.digest,
            model_format=binding.model_format or _format_of(version, model),
            runtime=binding.runtime,
            replicas=binding.replicas,
            mode=ServingMode(binding.serving_mode),
            percents=tuple(binding.canary_percents),
            hold=timedelta(seconds=binding.canary_hold_seconds),
            adopt=binding.adopt,
            artifacts=[binding.artifact.name],
        )


def _check_canary(binding: WorkloadBinding, target: Target) -> None:
    percents = binding.canary_percents
    are_parts = all(type(each) is int and 1 <= each <= 99 for each in percents)  # noqa: PLR2004 -- percent
    if not are_parts or sorted(set(percents)) != percents or len(percents) > MOST_PARTS:
        raise TargetRefused.of(
            "canary_percents",
            f"Use up to {MOST_PARTS} whole numbers from 1 to 99, each greater than the one before, "
            "such as 10, 50.",
        )
    hold_seconds = len(percents) * binding.canary_hold_seconds
    if hold_seconds >= target.timeout_seconds:
        raise TargetRefused.of(
            "canary_hold_seconds",
            f"The parts would be held for {hold_seconds} seconds, but the target allows an attempt "
            f"{target.timeout_seconds}. Hold them for less, or give the target more time.",
        )


def model_address(version: ArtifactVersion, known: ModelVersion | None) -> str:
    """Return the address from which KServe loads the model: as MLflow resolved it, if it is MLflow's.

    Raises:
        DefiniteNo: KServe cannot load a model from there.
    """
    address = known.download_uri if known is not None else version.uri
    why_not = why_not_loadable(address)
    if why_not:
        said = f" from {address}" if address else ""
        raise DefiniteNo(f"KServe cannot load {version}{said}: {why_not}.")
    return address


def _format_of(version: ArtifactVersion, known: ModelVersion | None) -> str:
    flavours = known.flavours if known is not None else {}
    for flavour, model_format in FORMATS_OF_FLAVOURS.items():
        if flavour in flavours:
            return model_format
    said = f"its flavours are {', '.join(sorted(flavours))}" if flavours else "it names no flavour"
    raise DefiniteNo(
        f"Nobody says in which format {version} is: {said}. Name the model format in the binding of "
        f"{version.artifact.name}, such as sklearn, xgboost or mlflow."
    )


WORKLOAD: Final = InferenceServiceWorkload()
