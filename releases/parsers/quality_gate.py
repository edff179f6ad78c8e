"""Parser for SonarQube quality gate results, from `api/qualitygates/project_status` or a webhook.

The API returns the latest analysis by default. Pass `analysisId`, or the result may belong to
another commit. Source: `SonarSource/sonarqube` ProjectStatusAction.java.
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
    """The `quality_gate` evidence kind: a SonarQube quality gate's status and conditions."""

    kind = "quality_gate"
    version = "1"
    title = "Quality gate"
    report = "quality gate result"
    hint = "Quality gate: SonarQube"
    facts = {
        "status": "OK, WARN, ERROR or NONE",
        "conditions": "status, value and threshold by metric",
        "failed": "metrics whose conditions failed",
        "ignored_conditions": "whether any conditions were ignored",
    }
    presets = (
        Preset("quality-gate", "The SonarQube quality gate passed", 'evidence.status == "OK"'),
    )
    first_facts = ("status",)

    def looks_like(self, look: Look) -> bool:
        return bool(_gate(look.document))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        gate = _gate(document)
        if not gate:
            raise EvidenceRejected(
                "The file is not a response from SonarQube's api/qualitygates/project_status."
            )
        conditions = {
            text(condition, "metricKey") or text(condition, "metric"): _condition(condition)
            for condition in list(objects(gate.get("conditions")))[:_MOST]
        }
        status = clip(text(gate, "status"), 40)
        failed = [name for name, condition in conditions.items() if condition["status"] == "ERROR"]
        facts: dict[str, Json] = {
            "status": status,
            "conditions": dict(conditions),
            "failed": list(failed),
            "ignored_conditions": gate.get("ignoredConditions") is True,
        }
        if status == "NONE" or not status:
            outcome, summary = EvidenceOutcome.INCONCLUSIVE, "The project has no quality gate."
        elif status in _PASSED:
            outcome, summary = EvidenceOutcome.PASS, f"{len(conditions)} conditions passed."
        else:
            outcome, summary = (
                EvidenceOutcome.FAIL,
                f"Failed conditions: {', '.join(failed) or status}.",
            )
        name = text(as_mapping(document).get("project"), "name")
        return Parsed(
            outcome, facts, clip(summary, 400), clip(name, 200), subjects=(name,) if name else ()
        )


def _gate(document: Json) -> Facts:
    fields = as_mapping(document)
    gate = as_mapping(fields.get("projectStatus")) or as_mapping(fields.get("qualityGate"))
    return gate if "status" in gate else {}


def _condition(condition: Facts) -> dict[str, Json]:
    names = {
        "status": ("status",),
        "value": ("actualValue", "value"),
        "threshold": ("errorThreshold",),
        "comparator": ("comparator", "operator"),
    }
    values = {
        fact: next((text(condition, name) for name in aliases if name in condition), "")
        for fact, aliases in names.items()
    }
    return {name: clip(value, 100) for name, value in values.items() if value or name == "status"}
