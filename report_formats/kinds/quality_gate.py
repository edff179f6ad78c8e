"""Parser for SonarQube quality gate results, from `api/qualitygates/project_status` or a webhook.

The API returns the latest analysis by default. Pass `analysisId`, or the result may belong to
another commit. Source: `SonarSource/sonarqube` ProjectStatusAction.java.
"""

from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 1024 * 1024
_MAX_CONDITIONS: Final = 500
_PASSING_STATUSES: Final = frozenset({"OK", "WARN"})


class QualityGate(Kind):
    """The `quality_gate` evidence kind: a SonarQube quality gate's status and conditions."""

    kind = "quality_gate"
    version = "2"
    title = "Quality gate"
    report = "quality gate result"
    hint = "Quality gate: SonarQube"
    facts = {
        "status": "OK, WARN, ERROR or NONE",
        "conditions": "status, value and threshold by metric",
        "failed": "metrics whose conditions failed",
        "warned": "metrics whose conditions have a warning",
        "ignored_conditions": "whether any conditions were ignored",
    }
    presets = (
        Preset("quality-gate", "The SonarQube quality gate passed", 'evidence.status == "OK"'),
    )
    first_facts = ("status",)
    added_later = {"warned": []}
    adverse_facts = (AdverseFact("warned", "Conditions with a warning"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return bool(_find_gate(look.document))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        gate = _find_gate(document)
        if not gate:
            raise EvidenceRejected(
                "The file is not a response from SonarQube's api/qualitygates/project_status."
            )
        conditions = {
            get_text(condition, "metricKey") or get_text(condition, "metric"): _parse_condition(
                condition
            )
            for condition in list(iter_objects(gate.get("conditions")))[:_MAX_CONDITIONS]
        }
        status = truncate_line(get_text(gate, "status"), 40)
        failed = [name for name, condition in conditions.items() if condition["status"] == "ERROR"]
        facts: dict[str, Json] = {
            "status": status,
            "conditions": dict(conditions),
            "failed": list(failed),
            "warned": [name for name, row in conditions.items() if row["status"] == "WARN"],
            "ignored_conditions": gate.get("ignoredConditions") is True,
        }
        if status == "NONE" or not status:
            outcome, summary = EvidenceOutcome.INCONCLUSIVE, "The project has no quality gate."
        elif status in _PASSING_STATUSES:
            outcome, summary = EvidenceOutcome.PASS, f"{len(conditions)} conditions passed."
        else:
            outcome, summary = (
                EvidenceOutcome.FAIL,
                f"Failed conditions: {', '.join(failed) or status}.",
            )
        name = get_text(as_mapping(document).get("project"), "name")
        return Parsed(
            outcome,
            facts,
            truncate_line(summary, 400),
            truncate_line(name, 200),
            subjects=(name,) if name else (),
        )


def _find_gate(document: Json) -> Facts:
    fields = as_mapping(document)
    gate = as_mapping(fields.get("projectStatus")) or as_mapping(fields.get("qualityGate"))
    return gate if "status" in gate else {}


def _parse_condition(condition: Facts) -> dict[str, Json]:
    names = {
        "status": ("status",),
        "value": ("actualValue", "value"),
        "threshold": ("errorThreshold",),
        "comparator": ("comparator", "operator"),
    }
    values = {
        fact: next((get_text(condition, name) for name in aliases if name in condition), "")
        for fact, aliases in names.items()
    }
    return {
        name: truncate_line(value, 100)
        for name, value in values.items()
        if value or name == "status"
    }
