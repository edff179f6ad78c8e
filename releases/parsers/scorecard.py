"""OpenSSF Scorecard: how well a repository is kept (`ossf/scorecard` pkg/scorecard/json.go)."""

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
    """Facts: score, checks, undecided, repository, commit."""

    kind = "scorecard"
    version = "1"
    title = "Scorecard of a repository"
    report = "scorecard"
    hint = "Repository: OpenSSF Scorecard"
    facts = {
        "score": "0 to 10",
        "checks": "by name, 0 to 10",
        "undecided": "checks that could not be decided",
        "repository": "whose it is",
        "commit": "the commit that was looked at",
    }
    presets = (
        Preset(
            "scorecard",
            "The scorecard has at least {score}",
            "evidence.score >= {score}",
            {"score": 7},
        ),
    )
    first_facts = ("score", "repository", "commit")

    def looks_like(self, look: Look) -> bool:
        """Return whether Scorecard writes so."""
        return look.members.keys() >= _MEMBERS

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the scores; raise EvidenceRejected for any other report."""
        members = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if not members.keys() >= _MEMBERS:
            raise EvidenceRejected("The report is none of Scorecard: scorecard --format=json.")
        scores = {
            clip(text(each, "name"), 100): number(each.get("score"))
            for each in list(objects(members["checks"]))[:_MOST]
        }
        # -1 is no bad score: nobody could tell.
        decided: dict[str, Json] = {
            name: score for name, score in scores.items() if score is not None and score >= 0
        }
        score = number(members["score"])
        facts: dict[str, Json] = {
            "checks": decided,
            "undecided": len(scores) - len(decided),
            "repository": clip(text(members, "repo", "name"), 300),
            "commit": clip(text(members, "repo", "commit"), 100),
        }
        name = str(facts["repository"])[:200]
        if not decided or score is None or score < 0:
            return Parsed(EvidenceOutcome.INCONCLUSIVE, facts, "No check could be decided.", name)
        return Parsed(
            EvidenceOutcome.PASS,
            {**facts, "score": score},
            f"{score:g} of 10.",
            name,
            subjects=(name,),
        )
