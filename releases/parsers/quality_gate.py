"""Quality gates of SonarQube: `api/qualitygates/project_status`, and what its webhook sends.

Source: `SonarSource/sonarqube` ProjectStatusAction.java. The answer is about the newest analysis: ask with
`analysisId`, or the gate may be that of somebody else's commit.
"""

from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import objects, text

LARGEST: Final = 1024 * 1024
_MOST: Final = 500
_PASSED: Final = frozenset({"OK", "WARN"})


class QualityGate(Kind):
    """Facts: status, conditions (by metric), failed, ignored_conditions."""

    kind = "quality_gate"
    version = "1"
    title = "Quality gate"
    report = "answer of a quality gate"
    hint = "Quality gate: SonarQube"
    facts = {
        "status": "OK, WARN, ERROR or NONE",
        "conditions": "by metric: status, value, threshold",
        "failed": "metrics that were not met",
        "ignored_conditions": "whether some were not looked at",
    }
    presets = (Preset("quality-gate", "SonarQube's quality gate holds", 'evidence.status == "OK"'),)
    first_facts = ("status",)

    def looks_like(self, look: Look) -> bool:
        """Return whether SonarQube answers so."""
        return bool(_gate(look.document))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return status and conditions; raise EvidenceRejected for any other report."""
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        gate = _gate(document)
        if not gate:
            raise EvidenceRejected(
                "The report is no answer of SonarQube's api/qualitygates/project_status."
            )
        conditions = {
            text(each, "metricKey") or text(each, "metric"): _condition(each)
            for each in list(objects(gate.get("conditions")))[:_MOST]
        }
        status = clip(text(gate, "status"), 40)
        failed = [name for name, each in conditions.items() if each["status"] == "ERROR"]
        facts: dict[str, Json] = {
            "status": status,
            "conditions": dict(conditions),
            "failed": list(failed),
            "ignored_conditions": gate.get("ignoredConditions") is True,
        }
        if status == "NONE" or not status:
            outcome, said = EvidenceOutcome.INCONCLUSIVE, "The project has no quality gate."
        elif status in _PASSED:
            outcome, said = EvidenceOutcome.PASS, f"{len(conditions)} conditions hold."
        else:
            outcome, said = EvidenceOutcome.FAIL, f"Not met: {', '.join(failed) or status}."
        name = text(as_mapping(document).get("project"), "name")
        return Parsed(
            outcome, facts, clip(said, 400), clip(name, 200), subjects=(name,) if name else ()
        )


def _gate(document: Json) -> Facts:
    members = as_mapping(document)
    gate = as_mapping(members.get("projectStatus")) or as_mapping(members.get("qualityGate"))
    return gate if "status" in gate else {}


def _condition(condition: Facts) -> dict[str, Json]:
    names = {
        "status": ("status",),
        "value": ("actualValue", "value"),
        "threshold": ("errorThreshold",),
        "comparator": ("comparator", "operator"),
    }
    found = {
        ours: next((text(condition, name) for name in theirs if name in condition), "")
        for ours, theirs in names.items()
    }
    return {name: clip(value, 100) for name, value in found.items() if value or name == "status"}
