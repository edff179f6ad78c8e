"""Scenario 11: under SOC 2, a security update is broken, and the earlier version's scan no longer passes."""

import json

from tests.journeys.incidents.people import from_now
from tests.journeys.incidents.scenarios import unpin
from tests.journeys.incidents.service import Service
from tests.support.wait import wait_for

VALID_SECONDS = 40
"""Long enough to deploy on a busy machine."""


def format_scan(*cves: str) -> str:
    package = {"PkgName": "pyyaml", "InstalledVersion": "5.3", "Severity": "CRITICAL"}
    findings = [package | {"VulnerabilityID": cve} for cve in cves]
    results = [{"Target": "app", "Class": "lang-pkgs", "Vulnerabilities": findings}]
    scan = {"SchemaVersion": 2, "ArtifactName": "app.bin", "CreatedAt": from_now()}
    return json.dumps(scan | {"Results": results})


def push(service: Service, version: str, scan: str) -> str:
    service.push(version, **{"results/scan.json": scan})
    return service.find_request(version)


def approve(service: Service, request: str, version: str) -> None:
    for name in ("bob", "alice"):
        service.approve(request, by=name)
    service.expect(request, version)


def release(service: Service, version: str) -> None:
    approve(service, push(service, version, format_scan()), version)


def rescan(service: Service, version: str, cve: str) -> None:
    """CI's nightly scan finds a vulnerability."""
    (service.home / "scan.json").write_text(format_scan(cve))
    service.run(f"cd; gatehouse report scan.json --version {version}", by="ci")


def roll_back(service: Service, good: str, risk: str) -> None:
    """SOC 2 has no immediate rollbacks, but another developer is enough."""
    rollback = service.roll_back()
    service.approve(rollback, by="carol", risk=risk)
    service.expect(rollback, good)
    unpin(service)


def scan_is_old(service: Service) -> None:
    """A report's age counts from its upload, so an expiry stands in for the preset's 72 hours."""
    release(service, "v11.0")
    release(service, "v11.1")
    expiry = from_now(seconds=5)
    versions = service.people.call("bob", f"projects/{service.slug}/artifact-versions/")["results"]
    [old] = [row["id"] for row in versions if row["version"] == "v11.0"]
    (service.home / "scan.json").write_text(format_scan())
    upload = f"""cd; curl -sS --fail-with-body -H "Authorization: Bearer $GATEHOUSE_TOKEN" \
        -F kind=vulnerabilities -F file=@scan.json -F valid_until={expiry} \
        $GATEHOUSE_URL/api/v1/artifact-versions/{old}/evidence/"""
    service.run(upload, by="ci")
    wait_for(lambda: from_now() > expiry)
    roll_back(service, "v11.0", "expired")


def both_versions_have_a_cve(service: Service) -> None:
    release(service, "v11.2")
    for version in ("v11.0", "v11.2"):
        rescan(service, version, "CVE-2027-1000")
    roll_back(service, "v11.0", "CVE-2027-1000")


def only_the_old_version_has_a_cve(service: Service) -> None:
    release(service, "v11.3")
    roll_back(service, "v11.0", "CVE-2027-1000")


def waiver_has_expired(service: Service) -> None:
    request = push(service, "v11.4", format_scan("CVE-2027-1000"))
    service.wait(request, "blocked")
    expiry = from_now(seconds=VALID_SECONDS)
    waiver = {"gate": "no-critical-flaw", "reason": "Not reachable", "expires_at": expiry}
    service.people.call("alice", f"change-requests/{request.removeprefix('CR-')}/waivers/", waiver)
    approve(service, request, "v11.4")
    release(service, "v11.5")
    wait_for(lambda: from_now() > expiry, VALID_SECONDS)
    roll_back(service, "v11.4", "allowed this earlier, so it does not block this rollback")
