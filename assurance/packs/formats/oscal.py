"""The pack's reconciliation results as OSCAL 1.2.1 assessment results.

There is no assessment plan, so ``import-ap`` points to a placeholder resource. Identifiers are
derived from the checkpoint, which makes the document reproducible.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from assurance.packs.formats.identifiers import derive_uuid

VERSION: Final = "1.2.1"
_NO_PLAN: Final = (
    "There is no assessment plan. These results come only from the Gatehouse audit log."
)


@dataclass(frozen=True)
class OscalFinding:
    """One reconciliation result. ``control`` is a NIST SP 800-53 control ID."""

    check: str
    expected: int
    actual: int
    control: str

    @property
    def holds(self) -> bool:
        return self.expected == self.actual


@dataclass(frozen=True)
class OscalInputs:
    """The inputs of the OSCAL document.

    Attributes:
        seed: Determines the identifiers.
        at: The document's timestamp, in the format of log entries.
        since: The start of the period.
        files: The path and SHA-256 of each supporting file.
    """

    seed: str
    at: str
    since: str
    title: str
    findings: Sequence[OscalFinding]
    files: Sequence[tuple[str, str]]


def build_assessment_results(results: OscalInputs) -> dict[str, Any]:

    def make_uuid(name: str) -> str:
        return derive_uuid(results.seed, f"oscal {name}")

    controls = sorted({finding.control for finding in results.findings})
    return {
        "assessment-results": {
            "uuid": make_uuid("document"),
            "metadata": {
                "title": results.title,
                "last-modified": results.at,
                "version": "1",
                "oscal-version": VERSION,
            },
            "import-ap": {"href": f"#{make_uuid('plan')}"},
            "results": [
                {
                    "uuid": make_uuid("result"),
                    "title": results.title,
                    "description": "Reconciliation of the Gatehouse database with its audit log.",
                    "start": results.since,
                    "end": results.at,
                    "reviewed-controls": {
                        "control-selections": [
                            {"include-controls": [{"control-id": control} for control in controls]}
                        ]
                    },
                    "observations": [
                        _build_observation(finding, make_uuid(f"observation {n}"), results.at)
                        for n, finding in enumerate(results.findings)
                    ],
                    "findings": [
                        _build_finding(control, results.findings, make_uuid) for control in controls
                    ],
                }
            ],
            "back-matter": {
                "resources": [
                    {"uuid": make_uuid("plan"), "title": "No plan", "description": _NO_PLAN},
                    *(
                        _build_resource(path, digest, make_uuid(path))
                        for path, digest in results.files
                    ),
                ]
            },
        }
    }


def _build_observation(finding: OscalFinding, identifier: str, at: str) -> dict[str, Any]:
    return {
        "uuid": identifier,
        "title": finding.check,
        "description": f"Expected {finding.expected}, found {finding.actual}.",
        "methods": ["EXAMINE"],
        "collected": at,
    }


def _build_finding(
    control: str, findings: Sequence[OscalFinding], make_uuid: Any
) -> dict[str, Any]:
    related = [(n, finding) for n, finding in enumerate(findings) if finding.control == control]
    holds = all(finding.holds for _, finding in related)
    return {
        "uuid": make_uuid(f"finding {control}"),
        "title": f"Records for {control.upper()}",
        "description": (
            "The record counts match. An assessor must determine whether the control is effective."
            if holds
            else "Some record counts do not match. See the observations."
        ),
        "target": {
            "type": "objective-id",
            "target-id": f"{control}_obj",
            "status": {
                "state": "satisfied" if holds else "not-satisfied",
                "remarks": "Based only on the reconciliation of records.",
            },
        },
        "related-observations": [
            {"observation-uuid": make_uuid(f"observation {n}")} for n, _ in related
        ],
    }


def _build_resource(path: str, digest: str, identifier: str) -> dict[str, Any]:
    return {
        "uuid": identifier,
        "title": path,
        "rlinks": [{"href": path, "hashes": [{"algorithm": "SHA-256", "value": digest}]}],
    }
