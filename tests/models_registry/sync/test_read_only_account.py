"""An account that may read the project's models and nothing else: it takes in all that it is shown.

MLflow refuses with 403 and plain text, and to such an account it refuses what does not exist just so
(mlflow/server/auth, ``make_forbidden_response``; seen on a real server in tests/mlflow/test_permissions.py).
"""

import pytest

from models_registry.models import DigestBasis, Intake
from tests.models_registry.scenario import trained

DENIED = (403, b"Permission denied", "text/html; charset=utf-8")
LEFT_TO_THE_MODEL = (
    "registered-models/search",
    "registered-models/get",
    "model-versions/search",
    "model-versions/get",
    "model-versions/get-download-uri",
    "file",
)


def denied(*calls):
    return lambda call, asked: DENIED if call in calls else None


def few_rights(call, asked):
    if call == "experiments/search":
        return 200, b"{}", "application/json"
    return None if call in LEFT_TO_THE_MODEL else DENIED


@pytest.mark.parametrize("count", [1, 12], ids=["asked one by one", "searched for"])
def test_versions_come_in_although_their_runs_may_not_be_read(lab, anna, standin, count):
    anna.model("credit-risk")
    for _ in range(count):
        trained(anna)
    standin.faults.append(few_rights)
    assert lab.sync().sentence == f"Compared: {count} new versions."
    version = lab.version("credit-risk", count)
    assert version.intake == Intake.COMPLETE
    assert version.remarks[0].startswith(
        f"MLflow shows no run {version.run_id}: it was deleted, or"
    )
    assert version.artifact_version.authors == []


def test_files_that_may_not_be_listed_still_say_in_which_format_the_model_is(lab, anna, standin):
    anna.model("credit-risk")
    trained(anna)
    standin.faults.append(few_rights)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "with 403: Permission denied" in version.digest_sentence
    assert "sklearn" in version.flavours
    assert version.signature["inputs"] == [{"name": "income", "type": "double"}]


def test_a_model_that_is_no_longer_shown_is_named_and_everything_else_is_read(lab, anna, standin):
    for name in ("credit-risk", "fraud"):
        anna.model(name)
        trained(anna, name)
    lab.sync()
    anna.delete_model("fraud")
    trained(anna)
    standin.faults.append(
        lambda call, asked: (
            DENIED if call == "registered-models/get" and asked["name"] == "fraud" else None
        )
    )
    state = lab.sync()
    assert state.result == "succeeded"
    assert state.sentence == (
        "Compared: 1 new versions. The registry's account is no longer shown fraud: deleted, or not to be "
        "read by it any more. MLflow answered mlflow/registered-models/get with 403: Permission denied."
    )
    assert lab.findings == []
    assert lab.version("fraud").gone_at is None
    assert lab.version("credit-risk", 2).intake == Intake.COMPLETE
    lab.hint("fraud")
    assert lab.state.result == "succeeded"


def test_a_version_that_may_not_be_read_is_not_called_deleted(lab, anna, standin):
    anna.model("credit-risk")
    trained(anna)
    trained(anna)
    lab.sync()
    anna.delete_version("credit-risk", 1)
    standin.faults.append(denied("model-versions/get"))
    assert "no longer shown credit-risk 1" in lab.sync().sentence
    assert lab.findings == []
    standin.faults.clear()
    lab.sync(every_answer=True)
    assert lab.findings == ["version_deleted"]


def test_a_list_that_may_not_be_read_ends_the_sync_in_mlflows_own_words(lab, standin):
    standin.faults.append(denied("registered-models/search"))
    state = lab.sync()
    assert state.result == "refused"
    assert state.sentence.endswith("registered-models/search with 403: Permission denied.")


def test_whoever_is_not_signed_in_reads_what_mlflow_says_of_it(lab, standin):
    said = (
        b"You are not authenticated. Please see https://www.mlflow.org/docs/latest/auth on how to."
    )
    standin.faults.append(lambda call, asked: (401, said, "text/html; charset=utf-8"))
    assert "with 401: You are not authenticated. Please see" in lab.sync().sentence
