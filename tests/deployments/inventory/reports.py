"""Small SBOMs, scans and VEX documents, and helpers that upload and deploy them."""

import io
import json

from packageurl import PackageURL

from releases.actions.add_evidence import add_evidence
from tests import factories

LOG4SHELL, LOG4SHELL_GHSA = "CVE-2021-44228", "GHSA-jfh8-c2jp-5v3q"
LOG4J = "pkg:maven/org.apache.logging.log4j/log4j-core@2.14.1"


def sbom(*purls):
    parsed = map(PackageURL.from_string, purls)
    components = [{"name": p.name, "version": p.version, "purl": p.to_string()} for p in parsed]
    return {"bomFormat": "CycloneDX", "specVersion": "1.6", "components": components}


def trivy(*ids, purl=LOG4J, severity="CRITICAL"):
    package = PackageURL.from_string(purl)
    findings = [
        {
            "VulnerabilityID": identifier,
            "PkgName": package.name,
            "PkgIdentifier": {"PURL": purl},
            "InstalledVersion": package.version,
            "FixedVersion": "2.17.1",
            "Severity": severity,
        }
        for identifier in ids
    ]
    result = {"Target": "app", "Class": "lang-pkgs", "Vulnerabilities": findings}
    return {"SchemaVersion": 2, "ArtifactName": "app", "Results": [result]}


def sarif(*ids):
    rules = [{"id": name, "properties": {"security-severity": "9.8"}} for name in ids]
    results = [{"ruleId": name, "message": {"text": "A finding."}} for name in ids]
    run = {"tool": {"driver": {"name": "Scanner", "rules": rules}}, "results": results}
    return {"version": "2.1.0", "runs": [run]}


def grype(identifier, *aliases, key="matches"):
    match = {
        "vulnerability": {"id": identifier, "severity": "Critical"},
        "relatedVulnerabilities": [{"id": alias} for alias in aliases],
        "artifact": {"name": "log4j-core", "version": "2.14.1", "purl": LOG4J},
    }
    return {"matches": [], "descriptor": {"name": "grype"}, key: [match]}


def vex(version, identifier=LOG4SHELL, status="not_affected"):
    statement = {
        "vulnerability": {"name": identifier},
        "products": [{"@id": version.digest}],
        "status": status,
        "justification": "vulnerable_code_not_in_execute_path",
    }
    return {
        "@context": "https://openvex.dev/ns/v0.2.0",
        "author": "AppSec",
        "statements": [statement],
    }


def upload(subject, document, **options):
    content = document if isinstance(document, bytes) else json.dumps(document).encode()
    return add_evidence(subject, stream=io.BytesIO(content), by=factories.admin(), **options)


def deploy(world, *documents, artifact="payments-api", environment=None):
    """Deploy a new version with these reports, and return it."""
    version = world.version(artifact)
    for document in documents:
        upload(version, document)
    world.deployed(world.request(world.release(version), environment))
    return version


def artifacts(rows):
    return sorted(row["artifact"] for row in rows)


def codes(answer):
    return {row["artifact"]: row["codes"] for row in answer["unknown"]}
