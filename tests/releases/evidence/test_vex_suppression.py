"""VEX statements suppress matching vulnerabilities. Each author's latest statement counts."""

import io
import json
from datetime import UTC, datetime

import pytest

from catalog.errors import NotPermitted
from releases.actions.add_evidence import add_evidence
from releases.actions.reevaluate import reevaluate
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.gates.gate import GateItem, GateReport
from releases.gates.vex import get_vex_statements, purl_matches, suppress_findings
from releases.states import GateVerdict
from report_formats import EvidenceRejected
from report_formats.kinds.vex import Vex
from report_formats.kinds.vulnerabilities import Vulnerabilities
from report_formats.outcomes import EvidenceOutcome

NOW = datetime(2026, 12, 1, tzinfo=UTC)
DIGEST = "sha256:" + "a" * 64
IMAGE = GateItem("api", "image", "1", DIGEST)
PURL = "pkg:deb/debian/zlib@1.2?arch=amd64"
REASON = "vulnerable_code_not_in_execute_path"
TRIVY = {
    "SchemaVersion": 2,
    "Results": [
        {
            "Class": "os-pkgs",
            "Vulnerabilities": [
                {
                    "VulnerabilityID": "CVE-1",
                    "PkgName": "zlib",
                    "InstalledVersion": "1.2",
                    "FixedVersion": "1.3",
                    "Severity": "CRITICAL",
                    "PkgIdentifier": {"PURL": PURL},
                }
            ],
        }
    ],
}


def stream(document):
    return io.BytesIO(json.dumps(document).encode())


def openvex(product=DIGEST, component="", *, author="Sofia", **statement):
    parts = {"subcomponents": [{"@id": component}]} if component else {}
    product_entry = {"@id": f"pkg:oci/api@{product}" if product == DIGEST else product, **parts}
    return {
        "@context": "https://openvex.dev/ns/v0.2.0",
        "author": author,
        "timestamp": "2026-11-01T00:00:00Z",
        "statements": [
            {
                "vulnerability": {"name": "CVE-1"},
                "products": [product_entry],
                "status": "not_affected",
                "justification": REASON,
                **statement,
            }
        ],
    }


CSAF = {
    "document": {
        "csaf_version": "2.0",
        "publisher": {"name": "Sofia"},
        "tracking": {"current_release_date": "2026-11-01T00:00:00Z"},
    },
    "product_tree": {
        "full_product_names": [
            {
                "product_id": "zlib",
                "product_identification_helper": {"purl": "pkg:deb/debian/zlib@1.2"},
            }
        ]
    },
    "vulnerabilities": [
        {
            "cve": "CVE-1",
            "product_status": {"known_not_affected": ["zlib"]},
            "flags": [{"label": REASON, "product_ids": ["zlib"]}],
        }
    ],
}
CYCLONEDX = {
    "bomFormat": "CycloneDX",
    "metadata": {"timestamp": "2026-11-01T00:00:00Z", "authors": [{"name": "Sofia"}]},
    "vulnerabilities": [
        {
            "id": "CVE-1",
            "analysis": {"state": "not_affected", "justification": "code_not_reachable"},
            "affects": [{"ref": "urn:cdx:1/1#pkg:deb/debian/zlib@1.2"}],
        }
    ],
}


def count_remaining(*documents):
    """Return the number of critical findings that remain after suppression."""
    scan = Vulnerabilities().parse(stream(TRIVY), limit=10**7)
    reports = [Vex().parse(stream(document), limit=10**7) for document in documents]
    gate_reports = [GateReport("vex", report.outcome, report.facts, NOW) for report in reports]
    report = GateReport("vulnerabilities", scan.outcome, scan.facts, NOW)
    after, _ = suppress_findings(report, get_vex_statements(gate_reports, NOW), IMAGE)
    assert after.facts["total"] == after.facts["critical"] == after.facts["fixable"]["critical"]
    return after.facts["critical"]


@pytest.mark.parametrize(
    "document",
    [openvex(), openvex(component="pkg:deb/debian/zlib@1.2"), CSAF, CYCLONEDX],
    ids=["image", "package in the image", "csaf", "cyclonedx"],
)
def test_every_vex_format_suppresses_the_vulnerability(document):
    assert count_remaining(document) == 0


@pytest.mark.parametrize(
    "document",
    [
        openvex(status="affected"),
        openvex(status="under_investigation"),
        openvex(justification=""),
        openvex(product="pkg:oci/api"),
        openvex(component="pkg:deb/debian/openssl"),
        openvex(vulnerability={"name": "CVE-2"}),
        openvex(product="pkg:deb/debian/zlib@1.1"),
    ],
    ids=[
        "affected",
        "under investigation",
        "no reason",
        "no digest",
        "another package",
        "another vulnerability",
        "another version",
    ],
)
def test_non_matching_statement_suppresses_nothing(document):
    assert count_remaining(document) == 1


def test_latest_statement_per_author_and_worst_across_authors_counts():
    later = openvex(status="affected", timestamp="2026-11-20T00:00:00Z")
    assert count_remaining(openvex(), later) == 1
    assert count_remaining(openvex(timestamp="2026-11-21T00:00:00Z"), later) == 0
    assert count_remaining(openvex(), openvex(author="Dana", status="affected")) == 1


@pytest.mark.parametrize(
    ("pattern", "package", "same"),
    [
        ("pkg:pypi/Django_Foo", "pkg:pypi/django-foo@1", True),
        ("pkg:deb/debian/zlib@1.2?arch=arm64", PURL, False),
        ("pkg:npm/%40acme/tool@1", "pkg:npm/@acme/tool@1", True),
        ("zlib", PURL, False),
    ],
)
def test_package_is_matched_by_purl(pattern, package, same):
    assert purl_matches(pattern, package) is same


def test_empty_document_is_inconclusive_and_oversized_one_is_rejected():
    empty = {**openvex(), "statements": []}
    assert Vex().parse(stream(empty), limit=10**6).outcome is EvidenceOutcome.INCONCLUSIVE
    many = {**openvex(), "statements": openvex()["statements"] * 501}
    with pytest.raises(EvidenceRejected, match="more than 500 statements"):
        Vex().parse(stream(many), limit=10**7)


# With the database


def test_ci_cannot_upload_vex_and_gate_links_the_document(scene):
    version = scene.version()
    robot = scene.person("robot", "ci")
    add_evidence(version, stream=stream(TRIVY), by=robot)
    statement = openvex(version.digest, component="pkg:deb/debian/zlib@1.2")
    statement["statements"][0]["products"][0]["@id"] = f"pkg:oci/api@{version.digest}"
    with pytest.raises(NotPermitted, match="suppress vulnerabilities"):
        add_evidence(version, stream=stream(statement), by=robot)

    gate = {
        "name": "flaws",
        "evidence": "vulnerabilities",
        "excused_by": "vex",
        "expression": "evidence.critical == 0",
    }
    scene.use_policy(gates=[gate])
    change_request = scene.request(scene.release(version))

    def evaluate_scan_gate():
        results = evaluate(ChangeContext(change_request, at=datetime.now(UTC))).gates
        return next(result for result in results if result.gate == "flaws")

    assert evaluate_scan_gate().outcome.outcome is GateVerdict.FAIL
    vex_report = add_evidence(version, stream=stream(statement), by=scene.sofia)
    results = evaluate_scan_gate()
    assert results.outcome.outcome is GateVerdict.PASS
    assert "Suppressed by VEX: CVE-1 in zlib" in results.outcome.message
    assert "Sofia" not in results.outcome.message
    assert f"sha256:{vex_report.sha256}" in results.statement_entry["inputs"]
    reevaluate(change_request.number, by=scene.priya)
    [linked] = change_request.gate_results.get(name="flaws").reports
    assert (linked["id"], linked["name"]) == (vex_report.pk, "VEX statements")
    assert "Sofia" not in json.dumps(linked)
