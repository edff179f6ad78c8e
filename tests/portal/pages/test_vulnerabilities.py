"""An approver reads by name what scanners found, first what does not run there yet."""

import html
import io
import json
import re
from datetime import timedelta

from django.urls import reverse
from django.utils import timezone

from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.vulnerabilities import summarize_vulnerabilities
from releases.actions.add_evidence import add_evidence
from releases.actions.waive import waive_gate
from releases.models import Evidence


def found(world, version, *flaws):
    listed = [
        {
            "VulnerabilityID": name,
            "PkgName": package,
            "InstalledVersion": "1.0",
            "FixedVersion": "1.1",
            "Severity": severity,
        }
        for name, package, severity in flaws
    ]
    report = {
        "SchemaVersion": 2,
        "ArtifactName": "api",
        "ArtifactType": "container_image",
        "Results": [
            {"Target": "api", "Class": "os-pkgs", "Type": "debian", "Vulnerabilities": listed}
        ],
    }
    stream = io.BytesIO(json.dumps(report).encode())
    add_evidence(version, kind="vulnerabilities", stream=stream, file_name="t.json", by=world.priya)


OLD = ("CVE-2026-1001", "openssl", "HIGH")
GONE = ("CVE-2026-1002", "zlib", "LOW")
BAD = ("CVE-2026-1003", "<b>curl</b>", "CRITICAL")
SMALL = ("TEMP-1", "bash", "LOW")


def page(client, request):
    return client.get(reverse("portal:change-request", args=[request.number])).content.decode()


def test_what_is_new_comes_first_and_the_worst_of_it_before_all(world, as_):
    first, second = world.version(), world.version()
    found(world, first, OLD, GONE)
    found(world, second, SMALL, OLD, BAD)
    before = world.request(world.release(first))
    flaws = summarize_vulnerabilities(ChangeRequestDetail.load(before.number, world.tom))
    assert [row.flaw.id for row in flaws.new] == [OLD[0], GONE[0]]
    assert not flaws.has_comparison
    world.deployed(before)
    request = world.request(world.release(second))
    flaws = summarize_vulnerabilities(ChangeRequestDetail.load(request.number, world.tom))
    assert [row.flaw.id for row in flaws.new] == [BAD[0], SMALL[0]]
    assert (flaws.existing_count, flaws.fixed_count) == (1, 1)
    shown = page(as_("tom"), request)
    assert "2 new, 1 as in what runs, 1 gone" in " ".join(html.unescape(shown).split())
    assert 'href="https://osv.dev/vulnerability/CVE-2026-1003"' in shown
    assert "&lt;b&gt;curl&lt;/b&gt;" in shown
    assert not re.search(r'href="[^"]*TEMP-1', shown)


def test_nothing_is_said_where_nothing_was_scanned(world, as_):
    assert "What scanners found" not in page(as_("tom"), world.request())


def test_a_version_that_nobody_scanned_does_not_look_clean(world, as_):
    first = world.version()
    found(world, first, OLD)
    world.deployed(world.request(world.release(first)))
    request = world.request(world.release(world.version()))
    flaws = summarize_vulnerabilities(ChangeRequestDetail.load(request.number, world.tom))
    assert (flaws.unscanned, flaws.fixed_count, flaws.has_comparison) == (
        ["payments-api (Known vulnerabilities)"],
        0,
        False,
    )
    assert "Not scanned" in page(as_("tom"), request)


def excused(world, version, flaw, reason):
    """Sofia says that a flaw does not matter."""
    statement = {
        "vulnerability": {"name": flaw},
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


def test_what_is_excused_stands_after_the_others_with_whose_word_that_is(world, as_):
    version = world.version()
    found(world, version, BAD, SMALL)
    excused(world, version, BAD[0], "component_not_present")
    asks = {"evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("plain", gates=[{"name": "flaws", **asks}])
    request = world.request(world.release(version))
    assert "Excused by" not in page(as_("tom"), request)  # this policy takes no excuses
    world.policy("lenient", gates=[{"name": "flaws", **asks, "excused_by": "vex"}])
    request = world.request(world.release(version))
    flaws = summarize_vulnerabilities(ChangeRequestDetail.load(request.number, world.tom))
    assert [row.flaw.id for row in flaws.new] == [SMALL[0], BAD[0]]
    assert [row.flaw.id for row in flaws.unsuppressed] == [SMALL[0]]
    assert "Excused by Sofia Marino: component not present." in page(as_("tom"), request)


def test_an_excuse_that_has_run_out_is_none(world):
    version = world.version()
    found(world, version, BAD)
    excuse = excused(world, version, BAD[0], "component_not_present")
    Evidence.objects.filter(pk=excuse.pk).update(valid_until=timezone.now())
    gate = {"evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("lenient", gates=[{"name": "flaws", **gate, "excused_by": "vex"}])
    request = world.request(world.release(version))
    assert (
        summarize_vulnerabilities(ChangeRequestDetail.load(request.number, world.tom)).suppressed
        == {}
    )


def test_what_a_waiver_lets_through_says_whose_it_is(world):
    version = world.version()
    found(world, version, BAD)
    gate = {"evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("strict", gates=[{"name": "flaws", **gate}])
    request = world.request(world.release(version))
    until = timezone.now() + timedelta(days=3)
    waive_gate(
        request.number, gate="flaws", reason="Nobody calls it.", expires_at=until, by=world.rashid
    )
    [why] = summarize_vulnerabilities(
        ChangeRequestDetail.load(request.number, world.tom)
    ).suppressed
    assert why.startswith("Let through by Rashid Haddad until ")
    assert why.endswith(": Nobody calls it.")
