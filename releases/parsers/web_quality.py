"""Lighthouse: how a page does in the browser (`GoogleChrome/lighthouse` types/lhr/lhr.d.ts)."""

from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_list, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import number, objects, text

LARGEST: Final = 32 * 1024 * 1024
"""Screenshots of the whole page are in the file."""
_SCORES: Final = ("performance", "accessibility", "best_practices", "seo")
_LISTED: Final = 200


class WebQuality(Kind):
    """Facts: performance, accessibility, best_practices, seo, url, failed_audits, warnings."""

    kind = "web_quality"
    version = "1"
    title = "Quality of a web page"
    report = "report about a web page"
    hint = "Web page: Lighthouse"
    facts = {
        "performance": "0 to 100",
        "accessibility": "0 to 100",
        "best_practices": "0 to 100",
        "seo": "0 to 100",
        "url": "the page that was looked at in the end",
        "failed_audits": "audits that count and have nothing",
        "warnings": "what Lighthouse remarks about the run",
    }
    presets = (
        Preset(
            "accessible",
            "Accessibility is at least {score}",
            "evidence.accessibility >= {score}",
            {"score": 90},
        ),
        # One run differs from the next by some points.
        Preset(
            "fast-enough",
            "Performance is at least {score}",
            "evidence.performance >= {score}",
            {"score": 80},
        ),
    )
    first_facts = (*_SCORES, "url")

    def looks_like(self, look: Look) -> bool:
        """Return whether Lighthouse writes so."""
        return {"lighthouseVersion", "categories"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the scores; raise EvidenceRejected for any other report."""
        members = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if not {"lighthouseVersion", "categories"} <= members.keys():
            raise EvidenceRejected("The report is none of Lighthouse: lighthouse --output=json.")
        categories = as_mapping(members["categories"])
        scores = ((name, _score(categories, name.replace("_", "-"))) for name in _SCORES)
        measured: dict[str, Json] = {name: score for name, score in scores if score is not None}
        asked, shown = text(members, "requestedUrl"), text(members, "finalDisplayedUrl")
        facts: dict[str, Json] = {
            **measured,
            "url": clip(shown or text(members, "finalUrl") or asked, 500),
            "failed_audits": list(_failed(members, categories)),
            "warnings": len(as_list(members.get("runWarnings"))),
        }
        name = clip(asked, 200)
        error = as_mapping(members.get("runtimeError"))
        if error and error.get("code") != "NO_ERROR":
            said = f"Lighthouse could not load the page: {text(error, 'message') or text(error, 'code')}"
            return Parsed(EvidenceOutcome.ERROR, facts, clip(said, 400), name)
        if not measured:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE, facts, "Lighthouse computed no score.", name
            )
        said = ", ".join(f"{name.replace('_', ' ')} {score}" for name, score in measured.items())
        if shown and asked and shown != asked:
            said += f". It looked at {shown} and not at {asked}"
        subject = f"{asked} {text(members, 'configSettings', 'formFactor')}"
        return Parsed(EvidenceOutcome.PASS, facts, clip(f"{said}.", 400), name, subjects=(subject,))


def _score(categories: Facts, name: str) -> float | None:
    """Return a score from 0 to 100; None for one that could not be computed."""
    score = number(as_mapping(categories.get(name)).get("score"))
    return None if score is None else round(100 * score, 2)


def _failed(members: Facts, categories: Facts) -> list[str]:
    weighty = {
        text(each, "id")
        for category in categories.values()
        for each in objects(as_mapping(category).get("auditRefs"))
        if number(each.get("weight"))
    }
    audits = as_mapping(members.get("audits"))
    failed = [name for name in sorted(weighty) if as_mapping(audits.get(name)).get("score") == 0]
    return [clip(name, 100) for name in failed[:_LISTED]]
