"""The change request page lists vulnerabilities, starting with those that are new."""

import html
import io
import json
import re
from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from portal.change_requests.detail import ChangeRequestDetail
from releases.actions.add_evidence import add_evidence
from releases.actions.waive import waive_gate
from releases.models import Evidence


def add_scan(world, version, *findings):
    entries = [
        {
            "VulnerabilityID": name,
            "PkgName": package,
            "InstalledVersion": "1.0",
            "FixedVersion": "1.1",
            "Severity": severity,
        }
        for name, package, severity in findings
    ]
    report = {
        "SchemaVersion": 2,
        "ArtifactName": "api",
        "ArtifactType": "container_image",
        "Results": [
            {"Target": "api", "Class": "os-pkgs", "Type": "debian", "Vulnerabilities": entries}
        ],
    }
    stream = io.BytesIO(json.dumps(report).encode())
    add_evidence(version, kind="vulnerabilities", stream=stream, file_name="t.json", by=world.priya)


EXISTING = ("CVE-2026-1001", "openssl", "HIGH")
FIXED = ("CVE-2026-1002", "zlib", "LOW")
CRITICAL = ("CVE-2026-1003", "<b>curl</b>", "CRITICAL")
LOW = ("TEMP-1", "bash", "LOW")


def get_page(client, request):
    url = reverse("portal:change-request", args=[request.number])
    return client.get(url, {"tab": "evidence"}).text


def test_new_vulnerabilities_are_listed_by_severity(world, as_):
    first, second = world.version(), world.version()
    add_scan(world, first, EXISTING, FIXED)
    add_scan(world, second, LOW, EXISTING, CRITICAL)
    before = world.request(world.release(first))
    summary = ChangeRequestDetail.load(before.number, world.tom).vulnerabilities
    assert [row.flaw.id for row in summary.new] == [EXISTING[0], FIXED[0]]
    assert not summary.has_comparison
    world.deployed(before)
    request = world.request(world.release(second))
    summary = ChangeRequestDetail.load(request.number, world.tom).vulnerabilities
    assert [row.flaw.id for row in summary.new] == [CRITICAL[0], LOW[0]]
    assert (summary.existing_count, summary.fixed_count) == (1, 1)
    text = get_page(as_("tom"), request)
    assert "2 new, 1 existing, 1 fixed" in " ".join(html.unescape(text).split())
    assert 'href="https://osv.dev/vulnerability/CVE-2026-1003"' in text
    assert "&lt;b&gt;curl&lt;/b&gt;" in text
    assert not re.search(r'href="[^"]*TEMP-1', text)


def test_section_is_hidden_when_nothing_was_scanned(world, as_):
    assert 'id="cr-flaws"' not in get_page(as_("tom"), world.request())


def test_unscanned_version_is_not_shown_as_clean(world, as_):
    first = world.version()
    add_scan(world, first, EXISTING)
    world.deployed(world.request(world.release(first)))
    request = world.request(world.release(world.version()))
    summary = ChangeRequestDetail.load(request.number, world.tom).vulnerabilities
    assert (summary.unscanned, summary.fixed_count, summary.has_comparison) == (
        ["payments-api (Vulnerabilities)"],
        0,
        False,
    )
    assert "Not scanned" in get_page(as_("tom"), request)


def add_vex(world, version, vulnerability, reason):
    """Upload a VEX statement from Sofia that marks a vulnerability as not applicable."""
    statement = {
        "vulnerability": {"name": vulnerability},
        "products": [{"@id": f"pkg:oci/api@{version.digest}"}],
        "status": "not_affected",
        "justification": reason,
    }
    document = {
        "@context": "https://openvex.dev/ns/v0.2.0",
        "author": "Sofia Marino",
        "timestamp": "2026-11-01T00:00:00Z",
        "statements": [statement],
    }
    stream = io.BytesIO(json.dumps(document).encode())
    return add_evidence(version, stream=stream, by=world.sofia)


@pytest.mark.reasons("suppressed_vulnerability")
def test_suppressed_vulnerabilities_are_listed_last_with_the_vex_author(world, as_):
    version = world.version()
    add_scan(world, version, CRITICAL, LOW)
    add_vex(world, version, CRITICAL[0], "component_not_present")
    gate = {"evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("plain", gates=[{"name": "flaws", **gate}])
    request = world.request(world.release(version))
    assert "Suppressed by" not in get_page(
        as_("tom"), request
    )  # this policy ignores VEX statements
    world.policy("lenient", gates=[{"name": "flaws", **gate, "excused_by": "vex"}])
    request = world.request(world.release(version))
    summary = ChangeRequestDetail.load(request.number, world.tom).vulnerabilities
    assert [row.flaw.id for row in summary.new] == [LOW[0], CRITICAL[0]]
    assert [row.flaw.id for row in summary.unsuppressed] == [LOW[0]]
    assert "Suppressed by Sofia Marino: component not present." in get_page(as_("tom"), request)


def test_expired_vex_statement_suppresses_nothing(world):
    version = world.version()
    add_scan(world, version, CRITICAL)
    vex = add_vex(world, version, CRITICAL[0], "component_not_present")
    Evidence.objects.filter(pk=vex.pk).update(valid_until=timezone.now())
    gate = {"evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("lenient", gates=[{"name": "flaws", **gate, "excused_by": "vex"}])
    request = world.request(world.release(version))
    assert ChangeRequestDetail.load(request.number, world.tom).vulnerabilities.suppressed == {}


def test_waived_vulnerabilities_show_who_granted_the_waiver(world):
    version = world.version()
    add_scan(world, version, CRITICAL)
    gate = {"evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("strict", gates=[{"name": "flaws", **gate}])
    request = world.request(world.release(version))
    until = timezone.now() + timedelta(days=3)
    waive_gate(
        request.number, gate="flaws", reason="Nobody calls it.", expires_at=until, by=world.rashid
    )
    [reason] = ChangeRequestDetail.load(request.number, world.tom).vulnerabilities.suppressed
    assert reason.startswith("Waived by Rashid Haddad until ")
    assert reason.endswith(": Nobody calls it.")
