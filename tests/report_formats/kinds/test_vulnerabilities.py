"""Vulnerability reports give the same facts for every scanner, and an empty scan never passes."""

import io
import json

import pytest

from report_formats import EvidenceRejected
from report_formats.kinds.vulnerabilities import Vulnerabilities
from report_formats.outcomes import EvidenceOutcome
from report_formats.readers.vulnerabilities import SCANNERS

PARSER = Vulnerabilities()
PASS, FAIL, ERROR, INCONCLUSIVE = (
    EvidenceOutcome(word) for word in ("pass", "fail", "error", "inconclusive")
)

_TRIVY = {
    "VulnerabilityID": "CVE-1",
    "PkgName": "zlib",
    "InstalledVersion": "1.2",
    "FixedVersion": "1.3",
    "Severity": "CRITICAL",
}
_YARN = {"id": 7, "module_name": "zlib", "severity": "critical", "patched_versions": ">=1.3"}
_ADVISORY = {"url": "https://example.org/advisories/CVE-1", "name": "zlib", "severity": "critical"}

_NUGET = {
    "id": "zlib",
    "resolvedVersion": "1",
    "vulnerabilities": [{"severity": "Critical", "advisoryurl": "https://example.org/CVE-1"}],
}
_WITHOUT_FIX_DATA = {"composer", "nuget", "cyclonedx"}

# Each report has one fixable critical finding, listed twice if the tool does that.
ONE_CRITICAL = {
    "trivy": {
        "SchemaVersion": 2,
        "Results": [{"Class": "os-pkgs", "Vulnerabilities": [_TRIVY, _TRIVY]}],
    },
    "trivy before schema 2": [{"Target": "alpine", "Vulnerabilities": [_TRIVY]}],
    "grype": {
        "matches": [
            {
                "vulnerability": {
                    "id": "CVE-1",
                    "severity": "Critical",
                    "fix": {"state": "fixed", "versions": ["1.3"]},
                    "knownExploited": [{"cve": "CVE-1"}],
                },
                "artifact": {"name": "zlib", "version": "1.2"},
            }
        ],
        "descriptor": {"name": "grype", "db": {"built": "2026-11-01T00:00:00Z"}},
    },
    "npm": {
        "auditReportVersion": 2,
        "vulnerabilities": {
            "zlib": {"via": [_ADVISORY], "fixAvailable": True},
            "above-it": {"via": ["zlib"], "severity": "critical", "fixAvailable": True},
        },
        "metadata": {"dependencies": {"total": 12}},
    },
    "npm 6": {"advisories": {"7": _YARN}, "metadata": {"totalDependencies": 12}},
    "snyk": {
        "ok": False,
        "dependencyCount": 12,
        "vulnerabilities": [
            {
                "id": "S-1",
                "packageName": "zlib",
                "version": "1",
                "severity": "critical",
                "fixedIn": ["2"],
            }
        ]
        * 3,
    },
    "composer": {
        "advisories": {"zlib": [{"cve": "CVE-1", "packageName": "zlib", "severity": "critical"}]}
    },
    "nuget": {
        "version": 1,
        "parameters": "--vulnerable",
        "projects": [
            {"frameworks": [{"framework": name, "transitivePackages": [_NUGET]}]}
            for name in ("net8.0", "net9.0")
        ],
    },
    "bundler": {
        "version": "0.9.2",
        "created_at": "2026-11-01",
        "results": [
            {
                "type": "unpatched_gem",
                "gem": {"name": "zlib", "version": "1"},
                "advisory": {
                    "id": "CVE-1",
                    "criticality": "critical",
                    "patched_versions": ["2"],
                },
            }
        ],
    },
    "ecr": {
        "imageScanStatus": {"status": "COMPLETE"},
        "imageId": {},
        "imageScanFindings": {
            "enhancedFindings": [
                {
                    "severity": "CRITICAL",
                    "packageVulnerabilityDetails": {
                        "vulnerabilityId": "CVE-1",
                        "vulnerablePackages": [{"name": "zlib", "fixedInVersion": "2"}],
                    },
                }
            ]
        },
    },
    "gitlab": {
        "version": "15.0.0",
        "scan": {"status": "success", "scanner": {"name": "Gemnasium"}},
        "vulnerabilities": [{"id": "1", "severity": "Critical", "solution": "Upgrade to 1.3"}],
    },
    "cyclonedx": {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "components": [{"bom-ref": "a", "name": "zlib", "version": "1.2"}],
        "vulnerabilities": [
            {
                "id": "CVE-1",
                "ratings": [{"severity": "critical"}],
                "affects": [{"ref": "a"}],
            }
        ],
    },
}


def parse(document):
    raw = document if isinstance(document, bytes) else json.dumps(document).encode()
    return PARSER.parse(io.BytesIO(raw), limit=10**7)


@pytest.mark.parametrize("tool", ONE_CRITICAL)
def test_critical_finding_counts_once_for_every_scanner(tool):
    parsed = parse(ONE_CRITICAL[tool])
    assert parsed.outcome is FAIL
    assert (parsed.facts["critical"], parsed.facts["total"]) == (1, 1)
    assert parsed.facts["fixable"].get("critical") == (None if tool in _WITHOUT_FIX_DATA else 1)


_VULNERABILITY_XML = (
    """<name>CVE-1</name><severity>CRITICAL</severity><cvssV3><baseScore>9.8</baseScore></cvssV3>"""
)
IN_XML = {
    "dependency-check": f"""<analysis xmlns="https://jeremylong.github.io/DependencyCheck/dependency-check.4.0.xsd">
        <dependencies><dependency><fileName>zlib.jar</fileName><evidenceCollected><evidence/></evidenceCollected>
        <vulnerabilities><vulnerability>{_VULNERABILITY_XML}</vulnerability><suppressedVulnerability><name>CVE-2</name>
        </suppressedVulnerability></vulnerabilities></dependency></dependencies></analysis>""",
    "cyclonedx": """<bom xmlns="http://cyclonedx.org/schema/bom/1.4"><components>
        <component bom-ref="z"><name>zlib.jar</name></component></components><vulnerabilities>
        <vulnerability><id>CVE-1</id><ratings><rating><severity>critical</severity></rating></ratings>
        <affects><target><ref>z</ref></target></affects></vulnerability>
        <vulnerability><id>CVE-2</id><analysis><state>false_positive</state></analysis></vulnerability>
        </vulnerabilities></bom>""",
}


@pytest.mark.parametrize("report", IN_XML.values(), ids=IN_XML)
def test_xml_reports_give_same_facts_as_json(report):
    facts = parse(report.encode()).facts
    assert (facts["critical"], facts["total"], facts["suppressed"]) == (1, 1, 1)
    assert facts["findings"][0]["package"] == "zlib.jar"


def test_yarn_json_lines_are_parsed():
    lines = [
        {"type": "auditAdvisory", "data": {"advisory": _YARN}},
        {"type": "auditAdvisory", "data": {"advisory": _YARN}},
        {"type": "auditSummary", "data": {"totalDependencies": 3}},
    ]
    assert parse("\n".join(map(json.dumps, lines)).encode()).facts["critical"] == 1


def test_ungraded_finding_is_unknown_not_low():
    vulnerability = {"id": "PYSEC-1", "fix_versions": ["2"]}
    parsed = parse({"dependencies": [{"name": "django", "version": "1", "vulns": [vulnerability]}]})
    assert (parsed.facts["unknown"], parsed.facts["low"]) == (1, 0)
    assert "1 more have no severity" in PARSER.remark(parsed.facts, {"critical"})


def test_govulncheck_stream_counts_only_called_code():
    findings = [
        {"osv": "GO-1", "fixed_version": "v1.1", "trace": [{"module": "jwt", "version": "v1"}]},
        {
            "osv": "GO-1",
            "trace": [{"module": "jwt", "version": "v1", "package": "jwt", "function": "Parse"}],
        },
        {"osv": "GO-2", "trace": [{"module": "yaml", "version": "v3"}]},
    ]
    documents = [{"config": {"protocol_version": "v1.0.0"}}, {"progress": {}}]
    documents += [{"finding": vulnerability} for vulnerability in findings]
    facts = parse(
        "\n".join(json.dumps(document, indent=2) for document in documents).encode()
    ).facts
    assert (facts["unknown"], facts["total"], facts["suppressed"]) == (1, 1, 1)


def test_duplicate_finding_uses_highest_severity():
    duplicates = [{**_TRIVY, "Severity": "LOW"}, _TRIVY]
    report = {"SchemaVersion": 2, "Results": [{"Class": "os-pkgs", "Vulnerabilities": duplicates}]}
    assert parse(report).facts["critical"] == 1


def test_detected_secrets_fail_the_report():
    secret = {"Class": "secret", "Secrets": [{"RuleID": "aws", "Severity": "CRITICAL"}]}
    parsed = parse({"SchemaVersion": 2, "Results": [{"Class": "os-pkgs"}, secret]})
    assert (parsed.outcome, parsed.facts["total"], parsed.facts["secrets"]) == (FAIL, 0, 1)


def test_alias_group_counts_once_and_malicious_package_is_critical():
    package = {
        "package": {"name": "left", "version": "1"},
        "vulnerabilities": [{"id": "GHSA-1"}, {"id": "CVE-1"}, {"id": "MAL-1"}],
        "groups": [{"ids": ["GHSA-1", "CVE-1"], "max_severity": "5.0"}, {"ids": ["MAL-1"]}],
    }
    facts = parse({"results": [{"packages": [package]}]}).facts
    assert (facts["critical"], facts["medium"], facts["total"]) == (1, 1, 2)


@pytest.mark.parametrize(
    "report",
    [
        {"SchemaVersion": 2},
        {"SchemaVersion": 2, "Metadata": {"OS": {"EOSL": True}}, "Results": [{"Class": "os-pkgs"}]},
        {"results": [], "experimental_config": {}},
        {
            "auditReportVersion": 2,
            "vulnerabilities": {},
            "metadata": {"dependencies": {"total": 0}},
        },
        {"ok": True, "vulnerabilities": [], "dependencyCount": 0},
        {"dependencies": []},
    ],
    ids=["no package", "an ended distribution", "OSV", "npm", "Snyk", "pip-audit"],
)
def test_scan_without_packages_is_inconclusive(report):
    assert parse(report).outcome is INCONCLUSIVE


@pytest.mark.parametrize(
    "report",
    [
        {"error": {"code": "ENOAUDIT", "summary": "the registry did not answer"}},
        {"ok": False, "error": "authentication failed"},
        {"version": "15", "vulnerabilities": [], "scan": {"status": "failure"}},
        {
            "reportSchema": "1.1",
            "scanInfo": {"analysisExceptions": [{"exception": {}}]},
            "dependencies": [{"fileName": "a.jar"}],
        },
    ],
    ids=["npm", "Snyk", "GitLab", "dependency-check"],
)
def test_unfinished_scan_is_an_error(report):
    assert parse(report).outcome is ERROR


def test_findings_of_two_scanners_are_summed():
    (both,) = PARSER.together([parse(ONE_CRITICAL["trivy"]), parse(ONE_CRITICAL["grype"])])
    assert (both.facts["critical"], both.facts["fixable"]["critical"]) == (2, 2)
    assert "known_exploited" not in both.facts  # Trivy does not report this.


def test_each_report_is_recognized_by_exactly_one_scanner():
    for report in ONE_CRITICAL.values():
        assert sum(scanner.recognizes(report) for scanner in SCANNERS) == 1


@pytest.mark.parametrize(
    ("report", "message"),
    [
        ({"SchemaVersion": 2, "ClusterName": "a", "Findings": []}, "covers a whole cluster"),
        ({"check_type": "terraform", "results": {}}, "report format is not supported"),
        (b"<html/>", "Upload JSON"),
        (b"[]", "report format is not supported"),
        (b'{"a"', "not valid JSON"),
    ],
)
def test_unsupported_report_is_rejected(report, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(report)
    assert message in error.value.message


def test_snyk_scan_of_c_sources_is_read():
    project = {"packageManager": "Unmanaged (C/C++)", "dependencyCount": 1, "vulnerabilities": []}
    finding = {"id": "SNYK-1", "severity": "high", "from": ["https://example.org|zlib@1.2"]}
    parsed = parse([{**project, "path": "src", "vulnerabilities": [finding]}])
    assert (parsed.outcome, parsed.subjects) == (FAIL, ["src"])
    assert parsed.facts["findings"][0]["version"] == "1.2"
    assert parse([project]).outcome is PASS
    assert parse([{**project, "issues": [{"issueId": "SNYK-1"}]}]).outcome is ERROR
