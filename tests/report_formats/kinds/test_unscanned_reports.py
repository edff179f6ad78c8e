"""A report proves a clean scan only if its tool looked for vulnerabilities."""

import io
import json

import pytest

from report_formats.detection import detect_report_kind
from report_formats.discovery import get_evidence_kind
from report_formats.errors import EvidenceRejected

LIMIT = 2**20
VECTOR = "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H"
SCANNED = {"Target": "app (alpine 3.22.1)", "Class": "os-pkgs", "Type": "alpine"}
LISTED = SCANNED | {"Packages": [{"Name": "musl", "Version": "1.2.5-r10"}]}
LOW = {"Vulnerabilities": [{"VulnerabilityID": "CVE-2024-1", "PkgName": "musl", "Severity": "LOW"}]}
SECRET = {"Target": ".env", "Class": "secret", "Secrets": [{"RuleID": "github-pat"}]}
LICENSE = {"Target": "OS Packages", "Class": "license", "Licenses": [{"Name": "MIT"}]}
CONFIG = {"Target": "Dockerfile", "Class": "config", "Type": "dockerfile"}
BOM = {"bomFormat": "CycloneDX", "components": [{"name": "musl"}], "vulnerabilities": []}


def parse(document):
    content = document if isinstance(document, str) else json.dumps(document)
    return get_evidence_kind("vulnerabilities").parse(io.BytesIO(content.encode()), limit=LIMIT)


@pytest.mark.parametrize(
    ("results", "outcome"),
    [
        ([], "inconclusive"),
        ([SECRET], "inconclusive"),
        ([{"Target": ".env", "Secrets": [{}]}], "inconclusive"),
        ([LISTED, SECRET], "inconclusive"),
        ([LISTED, LICENSE], "inconclusive"),
        ([LISTED, CONFIG], "inconclusive"),
        ([LISTED], "pass"),
        ([SCANNED, CONFIG], "pass"),
        ([SCANNED, SECRET], "fail"),
        ([LISTED, LISTED | LOW, LICENSE], "pass"),
    ],
)
def test_trivy_with_other_scanners(results, outcome):
    parsed = parse({"SchemaVersion": 2, "Results": results})

    assert parsed.outcome == outcome
    assert ("--scanners vuln" in parsed.summary) == (outcome == "inconclusive")


@pytest.mark.parametrize(
    ("tools", "outcome"),
    [
        (None, "inconclusive"),
        ({"components": [{"name": "trivy"}]}, "inconclusive"),
        ([{"name": "syft"}], "inconclusive"),
        ({"components": [{"name": "grype"}]}, "pass"),
        ([{"name": "Dependency-Track"}], "pass"),
    ],
)
def test_cyclonedx_without_vulnerabilities(tools, outcome):
    assert parse(BOM | {"metadata": {"tools": tools}}).outcome == outcome


@pytest.mark.parametrize(
    ("tools", "outcome"),
    [
        ("<tool><name>syft</name></tool>", "inconclusive"),
        ("<tool><name>grype</name></tool>", "pass"),
        ("<components><component><name>grype</name></component></components>", "pass"),
    ],
)
def test_cyclonedx_xml_without_vulnerabilities(tools, outcome):
    document = (
        f'<bom xmlns="http://cyclonedx.org/schema/bom/1.5"><metadata><tools>{tools}</tools>'
        "</metadata><components><component><name>musl</name></component></components></bom>"
    )

    assert parse(document).outcome == outcome


def test_gitlab_secret_detection_is_not_a_scan_of_packages():
    report = {"version": "15.0.0", "vulnerabilities": [{}], "dependency_files": []}

    with pytest.raises(EvidenceRejected, match="not supported"):
        parse(report | {"scan": {"type": "secret_detection"}})


def build_cargo_report(vector):
    entry = {"advisory": {"id": "RUSTSEC-2021-0003", "cvss": vector}, "package": {"name": "a"}}
    return {
        "database": {},
        "lockfile": {"dependency-count": 1},
        "vulnerabilities": {"list": [entry]},
    }


def build_osv_report(vector):
    advisory = {"id": "A-1", "severity": [{"type": "CVSS_V3", "score": vector}]}
    return {"results": [{"packages": [{"package": {"name": "a"}, "vulnerabilities": [advisory]}]}]}


def build_cyclonedx_report(vector):
    return BOM | {"vulnerabilities": [{"id": "A-1", "ratings": [{"vector": vector}]}]}


@pytest.mark.parametrize("build", [build_cargo_report, build_osv_report, build_cyclonedx_report])
@pytest.mark.parametrize(
    ("vector", "severity"), [(VECTOR, "critical"), (None, "unknown"), ("CVSS:3.1/AV:N", "unknown")]
)
def test_vector_gives_the_severity(build, vector, severity):
    assert parse(build(vector)).facts[severity] == 1


def test_tag_value_sbom_names_the_alternative():
    with pytest.raises(EvidenceRejected, match=r"tag-value SBOM.*SPDX JSON"):
        detect_report_kind(io.BytesIO(b"## Document\nSPDXVersion: SPDX-2.2\n"), limit=LIMIT)
