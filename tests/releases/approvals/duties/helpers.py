"""Shortcuts for the separation-of-duties tests."""

import io
import json
from datetime import timedelta

from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.models import Membership, get_system_user
from releases.actions.add_evidence import add_evidence
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.waive import waive_gate
from tests.releases.scenario import in_an_hour

NO_CRITICALS = {
    "name": "scan",
    "evidence": "vulnerabilities",
    "excused_by": "vex",
    "expression": "evidence.critical == 0",
}


def refresh(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


def approve_as(request, *people):
    for person in people:
        approve(request.number, statement_digest=refresh(request).statement.digest, by=person)
    return refresh(request)


def waive_as(request, person, gate, **fields):
    return waive_gate(
        request.number, gate=gate, reason="Accepted.", expires_at=in_an_hour(), by=person, **fields
    )


def delegate(scene, principal, role, to):
    """Start an absence now, name the delegate, and return the absence."""
    now = timezone.now()
    absence = principal.absences.current_or_upcoming().first() or create_absence(
        principal, starts_at=now, ends_at=now + timedelta(days=3), by=principal
    )
    membership = Membership.objects.active().get(user=principal, role__slug=role)
    assign_delegate(absence, membership, person=to, by=scene.admin)
    return absence


def upload(version, document, *, by, **fields):
    raw = document if isinstance(document, bytes) else json.dumps(document).encode()
    return add_evidence(version, stream=io.BytesIO(raw), by=by, **fields)


def trivy(*critical, low=()):
    vulnerabilities = [
        {
            "VulnerabilityID": name,
            "PkgName": "zlib",
            "InstalledVersion": "1.2",
            "Severity": severity,
            "PkgIdentifier": {"PURL": "pkg:deb/debian/zlib@1.2"},
        }
        for severity, names in (("CRITICAL", critical), ("LOW", low))
        for name in names
    ]
    return {
        "SchemaVersion": 2,
        "Results": [{"Class": "os-pkgs", "Vulnerabilities": vulnerabilities}],
    }


def vex(version, vulnerability, status="not_affected", author="Security"):
    return {
        "@context": "https://openvex.dev/ns/v0.2.0",
        "author": author,
        "timestamp": "2026-11-01T00:00:00Z",
        "statements": [
            {
                "vulnerability": {"name": vulnerability},
                "products": [{"@id": f"pkg:oci/api@{version.digest}"}],
                "status": status,
                "justification": "vulnerable_code_not_in_execute_path",
            }
        ],
    }
