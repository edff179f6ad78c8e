"""Reports of real TFX, FLAML and Flower runs: recorded ones, and new ones in `make drills`.

To record again, run a `run_*.py` script with its packages and copy its JSON files to `recorded/`.
"""

import io
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from releases.actions.add_evidence import add_evidence
from releases.actions.save_evidence_kind import save_evidence_kind
from report_formats.discovery import get_uploadable_kind
from report_formats.errors import EvidenceRejected
from tests import factories
from tests.report_formats.model_evidence import evaluate_gate, evaluate_presets

HERE = Path(__file__).parent
GUIDE = (HERE.parents[2] / "docs/reference/evidence-rules.md").read_text("utf-8")
PACKAGES = {
    "tfx": [
        "tensorflow-model-analysis==0.47.1",
        "tensorflow-data-validation==1.16.1",
        "apache-beam==2.61.0",  # later versions download a runner
        "keras<3.7",
        "tf-keras==2.16.0",
        "setuptools<80",
    ],
    "flaml": ["flaml[automl]==2.8.0"],
    "flower": ["flwr==1.42.0", "dp-accounting==0.6.0"],
}
# TFDV 1.16 has no build for a later Python, and later versions of it need glibc 2.39. uv finds or
# downloads the interpreter.
INTERPRETERS = {"tfx": "3.11"}


@pytest.fixture
def version(cached_credit):
    return factories.version(cached_credit, "scorer", kind="model")


def upload(version, content):
    return add_evidence(version, stream=io.BytesIO(content), by=factories.admin())


def get_example(tool):
    """Return the code, the kind definition and the gate of an example in the guide."""
    section = GUIDE.split(f" with {tool}\n")[1].split("\n## ")[0]
    code, definition, gate = re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)
    return code, json.loads(definition), json.loads(gate)


def check_example(version, tool, path, worse):
    code, definition, gate = get_example(tool)
    assert "".join(code.split()) in "".join((HERE / f"run_{tool.lower()}.py").read_text().split())
    save_evidence_kind(definition, examples=[path.read_text()], by=factories.admin())
    evidence = upload(version, path.read_bytes())
    assert (evidence.kind, evaluate_gate(evidence, gate)) == (gate["evidence"], "pass")
    for verdict, changes in worse.items():
        changed = json.dumps(json.loads(path.read_text()) | changes).encode()
        assert evaluate_gate(upload(version, changed), gate) == verdict
    return evidence.facts


def check_flaml(version, folder):
    worse = {"fail": {"test": {"rows": 9, "auc": 0.9}}, "inconclusive": {"trials": []}}
    facts = check_example(version, "FLAML", folder / "automl.json", worse)
    assert (facts["trials"], facts["test_rows"]) == (4, 143)


def check_flower(version, folder):
    worse = {"fail": {"privacy": {"epsilon": 9}}, "inconclusive": {"rounds": []}}
    facts = check_example(version, "Flower", folder / "federated.json", worse)
    assert (facts["rounds"], facts["sites"]) == (3, 20)


def check_tfx(version, folder):
    reports = {
        path.stem: upload(version, path.read_bytes()) for path in sorted(folder.glob("tf*.json"))
    }
    assert {
        name: (report.kind, report.outcome, *set(evaluate_presets(report)))
        for name, report in reports.items()
    } == {
        "tfdv_failed": ("tfdv", "fail", "fail"),
        "tfdv_passed": ("tfdv", "pass", "pass"),
        "tfma_failed": ("tfma", "fail", "fail"),
        "tfma_missing_slice": ("tfma", "inconclusive", "inconclusive"),
        "tfma_passed": ("tfma", "pass", "pass"),
    }
    assert reports["tfma_failed"].facts["failures"] == [
        {"name": "mean_prediction (region=south)", "message": "Threshold not met: 0.25."}
    ]
    assert reports["tfdv_failed"].facts["failures"] == [
        {"name": "region", "message": "Error: Unexpected string values"},
        {"name": "score", "message": "Error: Column dropped"},
    ]
    assert not reports["tfdv_failed"].is_kept


CHECKS = {"tfx": check_tfx, "flaml": check_flaml, "flower": check_flower}


@pytest.mark.parametrize("tool", CHECKS)
def test_recorded_run(version, tool):
    CHECKS[tool](version, HERE / "recorded")


@pytest.mark.drill
@pytest.mark.timeout(1800)
@pytest.mark.skipif(not os.environ.get("GATEHOUSE_TORTURE"), reason="runs in `make drills`")
@pytest.mark.parametrize("tool", CHECKS)
def test_real_run(version, tool, tmp_path):
    uv, python = Path(sys.executable).with_name("uv"), tmp_path / "venv/bin/python"
    environment = {**os.environ, "FLWR_TELEMETRY_ENABLED": "0", "NO_GCE_CHECK": "true"}
    for command in (
        [uv, "venv", "--python", INTERPRETERS.get(tool, sys.executable), "venv"],
        [uv, "pip", "install", "--python", python, *PACKAGES[tool]],
        [python, HERE / f"run_{tool}.py"],
    ):
        subprocess.run(command, cwd=tmp_path, env=environment, check=True)
    CHECKS[tool](version, tmp_path)


def parse(kind, report):
    return get_uploadable_kind(kind).parse(io.BytesIO(json.dumps(report).encode()), limit=10**6)


SCHEMA = {"baseline": {"feature": [{"name": "ageInYears"}]}}
CHECKED = {"validation_details": {"slicing_details": [{"num_matching_slices": 1}]}}


@pytest.mark.parametrize(
    ("kind", "report", "outcome"),
    [
        ("tfma", {}, "fail"),
        ("tfma", {"validationOk": True, "rubberStamp": True}, "inconclusive"),
        ("tfma", {"missingThresholds": True}, "inconclusive"),
        ("tfma", {"validation_ok": True, "missing_cross_slices": [{}], **CHECKED}, "inconclusive"),
        ("tfma", {"validation_ok": True, **CHECKED}, "pass"),
        ("tfdv", {}, "inconclusive"),
        ("tfdv", {**SCHEMA, "dataMissing": True}, "inconclusive"),
        ("tfdv", {**SCHEMA, "anomaly_info": {"ageInYears": {"severity": "WARNING"}}}, "pass"),
        ("tfdv", {**SCHEMA, "anomalyInfo": {"ageInYears": {}}}, "fail"),
        ("tfdv", {**SCHEMA, "datasetAnomalyInfo": {"severity": "ERROR"}}, "fail"),
    ],
)
def test_omitted_protobuf_fields_are_never_a_pass(kind, report, outcome):
    assert parse(kind, report).outcome == outcome


def test_model_without_baseline_passes_only_the_preset_that_allows_it(version):
    report = {"validationOk": True, "rubberStamp": True, **CHECKED}
    evidence = upload(version, json.dumps(report).encode())
    assert evaluate_presets(evidence) == ["fail", "pass"]
    assert "no baseline model" in evidence.summary


@pytest.mark.parametrize("kind", ["tfma", "tfdv"])
@pytest.mark.parametrize("content", [b'{"auc": 1}', b"[]", b"\x08\x01\xff", b"validation_ok: true"])
def test_other_content_is_rejected_with_the_conversion(kind, content):
    with pytest.raises(EvidenceRejected, match="MessageToJson"):
        get_uploadable_kind(kind).parse(io.BytesIO(content), limit=10**6)
