"""The reproducibility checklist. A check with unknown inputs never passes."""

import dataclasses

import pytest

from releases.gates.checks import DigestStrength, ReproducibilityCheck, ReproducibilityCheckName
from releases.gates.gate import Gate, GateFailureAction, GateItem
from releases.gates.reproducibility import (
    Provenance,
    evaluate_reproducibility,
    run_reproducibility_checks,
)
from releases.states import GateVerdict

MODEL = GateItem("credit", "model", "8", f"sha256:{'a' * 64}")
STRONG = {"name": "loans", "digest": "sha256:00", "strength": "strong"}
WEAK = {"name": "loans", "digest": "0a1b2c3d", "strength": "weak"}
NONE = {"name": "loans", "digest": "", "strength": "none"}
COMPLETE = Provenance(
    has_record=True,
    commit="5d1c" * 10,
    is_dirty=False,
    parameters=7,
    datasets=[STRONG],
    files=["MLmodel", "env/requirements.txt"],
    image=f"registry.example.com/training@sha256:{'c' * 64}",
)


def evaluate(provenance, on_fail=GateFailureAction.BLOCK, item=MODEL, **options):
    check = ReproducibilityCheck(**options)
    gate = Gate("again", reproducibility=check, on_fail=on_fail)
    return evaluate_reproducibility(gate, check, item, provenance)


def provenance_with(**changes):
    return dataclasses.replace(COMPLETE, **changes)


def test_complete_provenance_passes():
    result = evaluate(COMPLETE)
    assert result.outcome is GateVerdict.PASS
    assert result.message == "credit 8: 6 of 6 checks passed."


@pytest.mark.parametrize(
    ("changes", "verdict", "message", "remedy"),
    [
        ({"commit": ""}, "inconclusive", "No source commit", "Train from a Git checkout"),
        ({"is_dirty": True}, "fail", "had uncommitted changes", "Commit the changes"),
        (
            {"is_dirty": None},
            "inconclusive",
            "working copy is not recorded",
            "mlflow.source.git.dirty",
        ),
        ({"parameters": 0}, "inconclusive", "No parameter", "mlflow.log_params"),
        ({"datasets": []}, "inconclusive", "No training data", "mlflow.log_input"),
        ({"datasets": [STRONG, WEAK]}, "fail", "only the first rows", "a DVC hash"),
        ({"datasets": [NONE]}, "fail", "No digest is recorded for the data loans", "a DVC hash"),
        ({"files": []}, "fail", "no file that declares its dependencies", "requirements.txt"),
        ({"files": None}, "inconclusive", "could not be read", "access to the model's files"),
        ({"image": ""}, "inconclusive", "No training image", "gatehouse.image"),
        ({"image": "training:latest"}, "fail", "by a tag, which may be moved", "@sha256:"),
        ({"image": "training@sha256:"}, "fail", "by a tag, which may be moved", "@sha256:"),
        ({"image": "training@sha256:0a"}, "fail", "by a tag, which may be moved", "@sha256:"),
        ({"commit": "unknown"}, "fail", "'unknown' is not a valid commit hash", "Git checkout"),
    ],
)
def test_each_check_reports_problem_and_remedy(changes, verdict, message, remedy):
    result = evaluate(provenance_with(**changes))
    assert result.outcome == verdict
    assert message in result.message
    assert remedy in result.satisfied_by


def test_policy_can_accept_weak_mlflow_digest():
    assert (
        evaluate(provenance_with(datasets=[WEAK]), dataset_strength=DigestStrength.WEAK).outcome
        is GateVerdict.PASS
    )
    assert (
        evaluate(provenance_with(datasets=[NONE]), dataset_strength=DigestStrength.WEAK).outcome
        is GateVerdict.FAIL
    )


def test_policy_can_select_checks():
    result = evaluate(
        provenance_with(image="", is_dirty=True),
        checks=(ReproducibilityCheckName.COMMIT, ReproducibilityCheckName.DATASET),
    )
    assert result.outcome is GateVerdict.PASS


def test_warn_gate_does_not_pass_unknown_values():
    assert (
        evaluate(provenance_with(is_dirty=True), GateFailureAction.WARN).outcome is GateVerdict.WARN
    )
    assert (
        evaluate(provenance_with(is_dirty=True, commit=""), GateFailureAction.WARN).outcome
        is GateVerdict.INCONCLUSIVE
    )


def test_model_without_registry_is_inconclusive():
    result = evaluate(Provenance(has_record=False, commit="5d1c" * 10))
    assert result.outcome is GateVerdict.INCONCLUSIVE
    assert "did not come from a model registry" in result.message


def test_image_requires_only_commit_and_digest():
    image = GateItem("api", "image", "1.0", f"sha256:{'d' * 64}")
    provenance = Provenance(has_record=False, commit="5d1c" * 10, image=f"r/api@sha256:{'d' * 64}")
    assert evaluate(provenance, item=image).outcome is GateVerdict.PASS
    assert [
        check.name for check in run_reproducibility_checks(provenance, ReproducibilityCheck())
    ] == [
        "commit",
        "image",
    ]
