"""Model scans and signatures count only for the files of the version that they are uploaded for."""

import hashlib
import io
import json

import pytest

from releases.actions.add_evidence import add_evidence
from releases.actions.add_trusted_signer import add_trusted_signer
from releases.actions.create_release import create_release
from releases.evidence.multi_file import ReportFile
from report_formats.errors import EvidenceRefused, EvidenceRejected
from tests import factories
from tests.releases.signers import KeySigner, statement
from tests.report_formats.model_evidence import evaluate_presets, import_model

FILES = {"model.pkl": b"weights", "data/scaler.joblib": b"scaler"}
KEY = KeySigner()


@pytest.fixture
def version(model_project, anna):
    admin = factories.admin()
    add_trusted_signer(
        model_project.project, name="training pipeline", public_key=KEY.public_key, by=admin
    )
    return import_model(model_project, anna, FILES)


def upload(subject, *documents, **options):
    first, *others = [ReportFile(io.BytesIO(json.dumps(item).encode())) for item in documents]
    return add_evidence(
        subject, stream=first.stream, others=others, by=factories.admin(), **options
    )


def scan(*paths, severities=(), errors=()):
    summary = {
        "modelscan_version": "0.8.8",
        "total_issues": len(severities),
        "scanned": {"scanned_files": paths},
    }
    issues = [{"severity": severity, "source": paths[0]} for severity in severities]
    return {"summary": summary, "issues": issues, "errors": errors}


def describe(files, method="files"):
    predicate = {
        "serialization": {"method": method, "hash_type": "sha256"},
        "resources": [
            {"name": path, "algorithm": "sha256", "digest": hashlib.sha256(content).hexdigest()}
            for path, content in files.items()
        ],
    }
    return statement(
        f"sha256:{'0' * 64}",
        predicate=predicate,
        predicate_type="https://model_signing/signature/v1.0",
    )


def test_scan_must_cover_the_versions_pickles(version):
    unknown = ["inconclusive"] * 2
    for report, verdicts, summary in [
        (scan(*FILES), ["pass", "pass"], "Files scanned: 2."),
        (scan("model.pkl:archive/data.pkl", "data\\scaler.joblib"), ["pass", "pass"], ""),
        (scan(*FILES, severities=["MEDIUM"]), ["fail", "pass"], "Issues: 1."),
        (scan(*FILES, severities=["NEW"]), ["fail", "fail"], ""),
        (scan(), unknown, "No files were scanned."),
        (scan(*FILES, errors=[{"description": "cut off"}]), unknown, "Errors: 1."),
        (scan("model.pkl", severities=["LOW"]), unknown, "Not scanned: data/scaler.joblib."),
        (scan(*FILES, "other.pkl"), unknown, "Not files of this version: other.pkl."),
    ]:
        evidence = upload(version, report)
        assert evaluate_presets(evidence) == verdicts, report
        assert summary in evidence.summary
    with pytest.raises(EvidenceRejected, match="total_issues differs"):
        upload(version, scan(*FILES, severities=["HIGH"]) | {"issues": []})


def test_signature_must_cover_the_versions_files(version):
    for document, verdict, summary in [
        (KEY.sign(describe(FILES)), "pass", "A trusted signer"),
        (KEY.sign(describe(FILES | {"registered_model_meta": b"1"})), "pass", ""),
        (describe(FILES), "inconclusive", "Not signed"),
        (KEY.sign(describe({"model.pkl": b"weights"})), "inconclusive", "cover data/scaler.joblib"),
    ]:
        evidence = upload(version, document)
        assert evaluate_presets(evidence) == [verdict, verdict]
        assert summary in evidence.summary


def test_signature_of_other_content_is_refused(version):
    swapped = dict(zip(FILES, reversed(FILES.values()), strict=True))
    for documents, message in [
        ([describe(FILES | {"model.pkl": b"other"})], "different content: model.pkl"),
        ([describe(swapped)], "different content: data/scaler.joblib, model.pkl"),
        ([describe(FILES | {"run.py": b""})], "not in this version: run.py"),
        ([describe(FILES), describe(swapped)], "different content"),
        ([describe(FILES, method="shards")], "without shards"),
        ([statement(version.digest)], "not an OpenSSF model signature"),
    ]:
        with pytest.raises(EvidenceRefused, match=message):
            upload(version, *map(KEY.sign, documents), kind="model_signature")


def test_reports_need_a_version_with_known_files(model_project, version):
    claimed = factories.version(model_project.project, "vendor-model", kind="model")
    release = create_release(
        model_project.project, version="1", artifact_versions=[version.pk], by=factories.admin()
    )
    for report in (scan(*FILES), KEY.sign(describe(FILES))):
        evidence = upload(claimed, report)
        assert evidence.outcome == "inconclusive"
        assert "files are unknown" in evidence.summary
        with pytest.raises(EvidenceRefused, match="describes one model"):
            upload(release, report)
