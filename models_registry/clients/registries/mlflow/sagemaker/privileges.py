"""Find the IAM actions that an access key lacks, by calling each for an object that does not exist.

Source: "IAM actions supported for MLflow" in the SageMaker developer guide.
"""

import secrets
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from common.text_lists import join_with_and
from models_registry.clients.base import (
    CredentialsRejected,
    PrivilegeReport,
    RegistryError,
    RegistryRejected,
    VersionLocation,
)
from models_registry.clients.naming import matches_patterns
from models_registry.clients.registries.mlflow.sagemaker.authentication import ActionDenied

if TYPE_CHECKING:
    from models_registry.clients.registries.mlflow.sagemaker.client import SageMakerMlflowRegistry

_APP_ACTION: Final = "sagemaker:CallMlflowAppApi"
_TAG_ACTION: Final = "SetModelVersionTag"


class _Probe(NamedTuple):
    action: str
    method: str
    endpoint: str
    values: dict[str, Any]


def check_privileges(client: "SageMakerMlflowRegistry") -> PrivilegeReport:
    report = PrivilegeReport()
    denied = [probe.action for probe in _build_probes() if _is_denied(client, probe)]
    arn = client.authentication.arn
    if denied and client.authentication.server.is_app:
        return PrivilegeReport([f"{_APP_ACTION} on {arn} is missing."])
    if _TAG_ACTION in denied:
        denied.remove(_TAG_ACTION)
        report.remarks.append(f"sagemaker-mlflow:{_TAG_ACTION} is missing. Status tags need it.")
    if denied:
        actions = join_with_and([f"sagemaker-mlflow:{action}" for action in denied])
        report.missing.append(f"The key is not allowed {actions} on {arn}.")
    try:
        _check_files(client, report)
    except ActionDenied:
        report.remarks.append("Without these actions, access to S3 cannot be tested.")
    return report


def _build_probes() -> list[_Probe]:
    name = secrets.token_hex(16)
    model, run, page = {"name": name}, {"run_id": name}, {"max_results": 1}
    version, experiments = {**model, "version": "1"}, {"experiment_ids": ["0"], **page}
    by_id, by_run = f"attributes.run_id IN ('{name}')", f"source_run_id = '{name}'"
    return [
        _Probe("SearchRegisteredModels", "get", "registered-models/search", page),
        _Probe("GetRegisteredModel", "get", "registered-models/get", model),
        _Probe("SearchModelVersions", "get", "model-versions/search", page),
        _Probe("GetModelVersion", "get", "model-versions/get", version),
        _Probe(
            "GetDownloadURIForModelVersionArtifacts",
            "get",
            "model-versions/get-download-uri",
            version,
        ),
        _Probe("GetRun", "get", "runs/get", run),
        _Probe("SearchRuns", "post", "runs/search", {**experiments, "filter": by_id}),
        _Probe("SearchExperiments", "get", "experiments/search", page),
        _Probe("GetMetricHistory", "get", "metrics/get-history", {**run, "metric_key": name}),
        _Probe("GetLoggedModel", "get", f"logged-models/m-{name}", {}),
        _Probe(
            "SearchLoggedModels", "post", "logged-models/search", {**experiments, "filter": by_run}
        ),
        _Probe(
            "SetRegisteredModelAlias", "post", "registered-models/alias", {**version, "alias": name}
        ),
        _Probe(
            "DeleteRegisteredModelAlias",
            "delete",
            "registered-models/alias",
            {**model, "alias": name},
        ),
        _Probe(
            _TAG_ACTION, "post", "model-versions/set-tag", {**version, "key": name, "value": name}
        ),
    ]


def _is_denied(client: "SageMakerMlflowRegistry", probe: _Probe) -> bool:
    try:
        getattr(client.api, probe.method)(probe.endpoint, probe.values)
    except ActionDenied:
        return True
    except CredentialsRejected:
        raise
    except RegistryRejected:  # MLflow itself answered, so IAM allowed the call
        return False
    return False


def _check_files(client: "SageMakerMlflowRegistry", report: PrivilegeReport) -> None:
    location = _find_version(client)
    if location is None:
        report.remarks.append("No chosen model has a version with which to test access to S3.")
        return
    action, untested = "s3:ListBucket", " Without it, s3:GetObject cannot be tested."
    try:
        files = client.files(location)
        action, untested = "s3:GetObject", ""
        for file in files[:1]:
            next(client.read(location, file.path), None)
    except CredentialsRejected:
        raise
    except RegistryRejected as error:
        report.remarks.append(
            f"{action} on {location.uri} is missing. File digests and plots need it.{untested} "
            f"{error.sentence}"
        )
    except RegistryError as error:
        report.remarks.append(f"Cannot test access to {location.uri}. {error.sentence}")


def _find_version(client: "SageMakerMlflowRegistry") -> VersionLocation | None:
    for name in client.list_names():
        if not matches_patterns(name, client.registry.model_patterns):
            continue
        if versions := client.versions_of(name):
            number = versions[-1].number
            if uri := client.download_uri(name, number):
                return VersionLocation(name, number, uri, versions[-1].run_id)
    return None
