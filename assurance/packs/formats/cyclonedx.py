"""CycloneDX 1.6 attestations (``declarations``): claims about the sampled changes, with their evidence."""

from collections.abc import Sequence
from typing import Any, Final

from assurance.packs.formats.identifiers import derive_uuid
from assurance.packs.recorded_change import ReconstructedChangeRequest
from assurance.rules import approved_before_deployment

_CLAIMS: Final = (
    (
        approved_before_deployment.APPROVED_BEFORE_DEPLOYMENT_CHECK.name,
        "All approval rules were met before deployment started.",
    ),
    (
        "nobody-approved-their-own",
        "No approver was the requester or the release creator.",
    ),
)


def build_cyclonedx_declarations(
    changes: Sequence[ReconstructedChangeRequest], *, seed: str, at: str
) -> dict[str, Any]:
    """Build the CycloneDX document.

    Args:
        changes: The sampled changes.
        seed: Determines the serial number, so that rebuilding gives the same document.
        at: The document's timestamp, in the format of log entries.
    """
    claims, evidence, conformances = [], [], []
    for change in changes:
        evidence.append(_build_evidence(change))
        for name, predicate in _CLAIMS:
            holds = (
                change.approved_first if name == _CLAIMS[0][0] else change.independently_approved
            )
            if holds is None:
                continue
            reference = f"claim-{change.label}-{name}"
            claims.append(_build_claim(reference, change, predicate, holds=holds))
            conformances.append(_build_conformance(reference, change, holds=holds))
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": f"urn:uuid:{derive_uuid(seed, 'cyclonedx')}",
        "version": 1,
        "metadata": {"timestamp": f"{at[:19]}Z", "component": _build_tool_component()},
        "declarations": {
            "assessors": [
                {"bom-ref": "gatehouse", "thirdParty": False, "organization": {"name": "Gatehouse"}}
            ],
            "attestations": [
                {
                    "summary": "Audit log findings for the sampled changes.",
                    "assessor": "gatehouse",
                    "map": [{"requirement": "change-management", "claims": [claim], "conformance": score}
                            for claim, score in conformances],
                }
            ],
            "claims": claims,
            "evidence": evidence,
            "targets": {"components": [_build_release_component(change) for change in changes]},
        },
        "definitions": {"standards": [_build_standard()]},
    }  # fmt: skip


def _build_tool_component() -> dict[str, Any]:
    return {"type": "application", "bom-ref": "portal", "name": "Gatehouse"}


def _build_release_component(change: ReconstructedChangeRequest) -> dict[str, Any]:
    return {
        "type": "application",
        "bom-ref": f"release-{change.label}",
        "name": change.project,
        "version": change.release,
        "hashes": [{"alg": "SHA-256", "content": change.content_digest.removeprefix("sha256:")}],
    }


def _build_evidence(change: ReconstructedChangeRequest) -> dict[str, Any]:
    return {
        "bom-ref": f"evidence-{change.label}",
        "propertyName": "audit entries",
        "description": f"samples/{change.label}/events.jsonl, {change.events} entries with proofs",
        "created": change.at,
        "data": [
            {
                "name": "events.jsonl",
                "contents": {"attachment": {"content": f"samples/{change.label}/events.jsonl"}},
            }
        ],
    }


def _build_claim(
    reference: str, change: ReconstructedChangeRequest, predicate: str, *, holds: bool
) -> dict[str, Any]:
    claim = {"bom-ref": reference, "target": f"release-{change.label}", "predicate": predicate}
    evidence_ref = f"evidence-{change.label}"
    return {**claim, "evidence" if holds else "counterEvidence": [evidence_ref]}


def _build_conformance(
    reference: str, change: ReconstructedChangeRequest, *, holds: bool
) -> tuple[str, dict[str, Any]]:
    rationale = (
        f"The audit events of {change.label} {'support' if holds else 'contradict'} this claim."
    )
    return reference, {"score": 1 if holds else 0, "rationale": rationale}


def _build_standard() -> dict[str, Any]:
    return {
        "bom-ref": "standard",
        "name": "Gatehouse change management",
        "version": "1",
        "owner": "Gatehouse",
        "requirements": [
            {
                "bom-ref": "change-management",
                "identifier": "change-management",
                "title": "Changes are independently approved before deployment.",
            }
        ],
    }
