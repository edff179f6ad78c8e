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
def test_versions_are_imported_when_runs_are_forbidden(lab, anna, standin, count):
    anna.model("credit-risk")
    for _ in range(count):
        register_trained_version(anna)
    standin.faults.append(allow_only_models)
    assert lab.sync().sentence == f"Sync complete: {count} new versions."
    version = lab.version("credit-risk", count)
    assert version.intake == Intake.COMPLETE
    assert version.remarks[0].startswith(f"Run {version.run_id} was deleted in MLflow, or")
    assert version.artifact_version.authors == []


def test_flavors_are_imported_when_file_listing_is_forbidden(lab, anna, standin):
    anna.model("credit-risk")
    register_trained_version(anna)
    standin.faults.append(allow_only_models)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "HTTP 403: Permission denied" in version.digest_sentence
    assert "sklearn" in version.flavours
    assert version.signature["inputs"] == [{"name": "income", "type": "double"}]


def test_hidden_model_is_reported_and_sync_continues(lab, anna, standin):
    for name in ("credit-risk", "fraud"):
        anna.model(name)
        register_trained_version(anna, name)
    lab.sync()
    anna.delete_model("fraud")
    register_trained_version(anna)
    standin.faults.append(
        lambda call, params: (
            DENIED if call == "registered-models/get" and params["name"] == "fraud" else None
        )
    )
    state = lab.sync()
    assert state.result == "succeeded"
    assert state.sentence == (
        "Sync complete: 1 new versions. The registry's account can no longer see fraud "
        "(deleted, or access was removed). The MLflow request to "
        "mlflow/registered-models/get returned HTTP 403: Permission denied."
    )
    assert lab.findings == []
    assert lab.version("fraud").gone_at is None
    assert lab.version("credit-risk", 2).intake == Intake.COMPLETE
    lab.hint("fraud")
    assert lab.state.result == "succeeded"


def test_forbidden_version_is_not_marked_deleted(lab, anna, standin):
    anna.model("credit-risk")
    register_trained_version(anna)
    register_trained_version(anna)
    lab.sync()
    anna.delete_version("credit-risk", 1)
    standin.faults.append(denied("model-versions/get"))
    assert "can no longer see credit-risk 1" in lab.sync().sentence
    assert lab.findings == []
    standin.faults.clear()
    lab.sync(every_answer=True)
    assert lab.findings == ["version_deleted"]


def test_forbidden_search_fails_sync_with_mlflow_message(lab, standin):
    standin.faults.append(denied("registered-models/search"))
    state = lab.sync()
    assert state.result == "refused"
    assert state.sentence.endswith("registered-models/search returned HTTP 403: Permission denied.")


def test_unauthenticated_error_includes_mlflow_message(lab, standin):
    body = (
        b"You are not authenticated. Please see https://www.mlflow.org/docs/latest/auth on how to."
    )
    standin.faults.append(lambda call, params: (401, body, "text/html; charset=utf-8"))
    assert "HTTP 401: You are not authenticated. Please see" in lab.sync().sentence
