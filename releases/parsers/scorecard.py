"""Parser for OpenSSF Scorecard results (`ossf/scorecard` pkg/scorecard/json.go)."""

from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import number, objects, text

LARGEST: Final = 16 * 1024 * 1024
_MOST: Final = 200
_MEMBERS: Final = frozenset({"scorecard", "checks", "score"})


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

    def looks_like(self, look: Look) -> bool:
        return look.members.keys() >= _MEMBERS

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if not report.keys() >= _MEMBERS:
            raise EvidenceRejected(
                "The file is not a Scorecard report. Generate one with scorecard --format=json."
            )
        scores = {
            clip(text(check, "name"), 100): number(check.get("score"))
            for check in list(objects(report["checks"]))[:_MOST]
        }
        # A score of -1 means that the check was inconclusive.
        decided: dict[str, Json] = {
            name: score for name, score in scores.items() if score is not None and score >= 0
        }
        score = number(report["score"])
        facts: dict[str, Json] = {
            "checks": decided,
            "undecided": len(scores) - len(decided),
            "repository": clip(text(report, "repo", "name"), 300),
            "commit": clip(text(report, "repo", "commit"), 100),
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
