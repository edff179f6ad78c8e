"""Parser for OpenSSF Scorecard results (`ossf/scorecard` pkg/scorecard/json.go)."""

from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_CHECKS: Final = 200
_REQUIRED_FIELDS: Final = frozenset({"scorecard", "checks", "score"})


class Scorecard(Kind):
    """The `scorecard` evidence kind: scores for a repository's security practices."""

    kind = "scorecard"
    version = "1"
    title = "OpenSSF Scorecard"
    report = "scorecard"
    hint = "Repository: OpenSSF Scorecard"
    facts = {
        "score": "overall score, 0 to 10",
        "checks": "score of each check, 0 to 10",
        "undecided": "number of inconclusive checks",
        "repository": "the scored repository",
        "commit": "the scored commit",
    }
    presets = (
        Preset(
            "scorecard",
            "The Scorecard score is at least {score}",
            "evidence.score >= {score}",
            {"score": 7},
        ),
    )
    first_facts = ("score", "repository", "commit")

    def looks_like(self, look: ReportPreview) -> bool:
        return look.members.keys() >= _REQUIRED_FIELDS

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        if not report.keys() >= _REQUIRED_FIELDS:
            raise EvidenceRejected(
                "The file is not a Scorecard report. Generate one with scorecard --format=json."
            )
        scores = {
            truncate_line(get_text(check, "name"), 100): to_float(check.get("score"))
            for check in list(iter_objects(report["checks"]))[:_MAX_CHECKS]
        }
        # A score of -1 means that the check was inconclusive.
        decided: dict[str, Json] = {
            name: score for name, score in scores.items() if score is not None and score >= 0
        }
        score = to_float(report["score"])
        facts: dict[str, Json] = {
            "checks": decided,
            "undecided": len(scores) - len(decided),
            "repository": truncate_line(get_text(report, "repo", "name"), 300),
            "commit": truncate_line(get_text(report, "repo", "commit"), 100),
        }
        name = str(facts["repository"])[:200]
        if not decided or score is None or score < 0:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE, facts, "All checks were inconclusive.", name
            )
        return Parsed(
            EvidenceOutcome.PASS,
            {**facts, "score": score},
            f"Score: {score:g} of 10.",
            name,
            subjects=(name,),
        )
