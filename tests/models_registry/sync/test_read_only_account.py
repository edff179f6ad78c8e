"""Importing with an MLflow account that can read the project's models and nothing else.

MLflow denies such an account with a plain-text 403, even for objects that do not exist
(``make_forbidden_response`` in mlflow/server/auth; confirmed against a real server in
tests/mlflow/test_permissions.py).
"""

import pytest

from models_registry.models import DigestBasis, Intake
from tests.models_registry.scenario import register_trained_version

DENIED = (403, b"Permission denied", "text/html; charset=utf-8")
MODEL_ENDPOINTS = (
    "registered-models/search",
    "registered-models/get",
    "model-versions/search",
    "model-versions/get",
    "model-versions/get-download-uri",
    "file",
)


def denied(*calls):
    return lambda call, params: DENIED if call in calls else None


def allow_only_models(call, params):
    if call == "experiments/search":
        return 200, b"{}", "application/json"
    return None if call in MODEL_ENDPOINTS else DENIED


@pytest.mark.parametrize("count", [1, 12], ids=["fetched individually", "searched for"])
def test_versions_are_imported_when_runs_are_forbidden(model_project, anna, fake_mlflow, count):
    anna.model("credit-risk")
    for _ in range(count):
        register_trained_version(anna)
    fake_mlflow.faults.append(allow_only_models)
    assert model_project.sync().sentence == f"Sync complete: {count} new versions."
    version = model_project.version("credit-risk", count)
    assert version.intake == Intake.COMPLETE
    assert version.remarks[0].startswith(f"Run {version.run_id} was deleted in MLflow, or")
    assert version.artifact_version.authors == []


def test_flavors_are_imported_when_file_listing_is_forbidden(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    fake_mlflow.faults.append(allow_only_models)
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "HTTP 403: Permission denied" in version.digest_sentence
    assert "sklearn" in version.flavours
    assert version.signature["inputs"] == [{"name": "income", "type": "double"}]


def test_hidden_model_is_reported_and_sync_continues(model_project, anna, fake_mlflow):
    for name in ("credit-risk", "fraud"):
        anna.model(name)
        register_trained_version(anna, name)
    model_project.sync()
    anna.delete_model("fraud")
    register_trained_version(anna)
    fake_mlflow.faults.append(
        lambda call, params: (
            DENIED if call == "registered-models/get" and params["name"] == "fraud" else None
        )
    )
    state = model_project.sync()
    assert state.result == "succeeded"
    assert state.sentence == (
        "Sync complete: 1 new versions. The registry's account can no longer see fraud "
        "(deleted, or access was removed). The MLflow request to "
        "mlflow/registered-models/get returned HTTP 403: Permission denied."
    )
    assert model_project.findings == []
    assert model_project.version("fraud").gone_at is None
    assert model_project.version("credit-risk", 2).intake == Intake.COMPLETE
    model_project.hint("fraud")
    assert model_project.state.result == "succeeded"


def test_forbidden_version_is_not_marked_deleted(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    register_trained_version(anna)
    model_project.sync()
    anna.delete_version("credit-risk", 1)
    fake_mlflow.faults.append(denied("model-versions/get"))
    assert "can no longer see credit-risk 1" in model_project.sync().sentence
    assert model_project.findings == []
    fake_mlflow.faults.clear()
    model_project.sync(every_answer=True)
    assert model_project.findings == ["version_deleted"]


def test_forbidden_search_fails_sync_with_mlflow_message(model_project, fake_mlflow):
    fake_mlflow.faults.append(denied("registered-models/search"))
    state = model_project.sync()
    assert state.result == "refused"
    assert state.sentence.endswith("registered-models/search returned HTTP 403: Permission denied.")


def test_unauthenticated_error_includes_mlflow_message(model_project, fake_mlflow):
    body = (
        b"You are not authenticated. Please see https://www.mlflow.org/docs/latest/auth on how to."
    )
    fake_mlflow.faults.append(lambda call, params: (401, body, "text/html; charset=utf-8"))
    assert "HTTP 401: You are not authenticated. Please see" in model_project.sync().sentence
