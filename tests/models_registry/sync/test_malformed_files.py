"""Malicious model files cannot hang the import, and unreadable content is reported."""

import pytest

from models_registry.models import Intake
from tests.models_registry.scenario import register_trained_version

NESTED = "\n".join(f"l{n}: &l{n} [{', '.join([f'*l{n - 1}'] * 10)}]" for n in range(1, 12))
MERGED = "\n".join(
    f"l{n}: &l{n} {{<<: [{', '.join([f'*l{n - 1}'] * 10)}], k{n}: 1}}" for n in range(1, 12)
)
UNREADABLE = {
    "invalid date": "flavors: {a: {b: 2026-02-31}}",
    "invalid boolean": "flavors: !!bool maybe",
    "empty integer": 'flavors: !!int ""',
    "deep": "flavors: " + "[" * 5000,
    "merge key bomb": f"l0: &l0 {{a: 1}}\n{MERGED}\nflavors: {{x: *l11}}",
}
READABLE = {
    "alias bomb": f"l0: &l0 [x, x]\n{NESTED}\nflavors: {{x: {{y: *l11}}}}",
    "itself": "flavors: {x: &a {y: *a}}",
    "unpaired surrogate": 'flavors: {x: {"\\ud800": "\\ud800 \\0"}}',
    "NUL in a key": 'flavors: {"\\0": {"\\0": 1}}',
    "huge number": f"flavors: {{x: {{y: 0x{'f' * 9000}, z: [0x{'f' * 9000}]}}}}",
    "bytes": "flavors: {x: {y: !!binary aGk=, z: !!set {a, b}}}",
    "invalid signature": 'signature: {inputs: [{name: {1: 2}, type: !!binary aGk=}], outputs: "!!bool x"}',
}


def import_version(model_project, anna, fake_mlflow, mlmodel):
    anna.model("credit-risk")
    register_trained_version(anna)
    for path in fake_mlflow.files:
        if path.endswith("MLmodel"):
            fake_mlflow.files[path] = mlmodel.encode()
    model_project.sync()
    version = model_project.version("credit-risk")
    assert (version.intake, version.digest_basis) == (Intake.COMPLETE, "files")
    return version


@pytest.mark.parametrize("mlmodel", UNREADABLE.values(), ids=UNREADABLE)
def test_unreadable_mlmodel_adds_warning_and_keeps_file_digest(
    model_project, anna, fake_mlflow, mlmodel
):
    version = import_version(model_project, anna, fake_mlflow, mlmodel)
    assert version.remarks[-1].startswith("The MLmodel file is not valid YAML")


@pytest.mark.parametrize("mlmodel", READABLE.values(), ids=READABLE)
def test_unusual_mlmodel_values_are_truncated(model_project, anna, fake_mlflow, mlmodel):
    version = import_version(model_project, anna, fake_mlflow, mlmodel)
    assert len(str(version.flavours)) < 2000


def test_endless_folder_listing_is_aborted(model_project, anna, fake_mlflow, monkeypatch):
    monkeypatch.setattr("models_registry.clients.registries.mlflow.files.MAX_FILES", 50)
    anna.model("credit-risk")
    register_trained_version(anna)
    listing = (
        b'{"files": [' + b",".join(b'{"path": "%d", "is_dir": true}' % n for n in range(9)) + b"]}"
    )
    fake_mlflow.faults.append(
        lambda call, params: (200, listing, "application/json") if call == "artifacts" else None
    )
    model_project.sync()
    assert "limit of 50 files and folders" in model_project.version("credit-risk").digest_sentence
    assert len([call for call, _ in fake_mlflow.calls if call == "artifacts"]) < 10
