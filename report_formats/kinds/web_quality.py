"""Parser for Lighthouse reports (`GoogleChrome/lighthouse` types/lhr/lhr.d.ts)."""

from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 32 * 1024 * 1024
"""Reports are large because they include full-page screenshots."""
_SCORE_FACTS: Final = ("performance", "accessibility", "best_practices", "seo")
_MAX_LISTED_AUDITS: Final = 200


class WebQuality(Kind):
    """The `web_quality` evidence kind: a page's Lighthouse scores."""

    kind = "web_quality"
    version = "1"
    title = "Web page quality"
    report = "Lighthouse report"
    hint = "Web page: Lighthouse"
    facts = {
        "performance": "performance score, 0 to 100",
        "accessibility": "accessibility score, 0 to 100",
        "best_practices": "best practices score, 0 to 100",
        "seo": "SEO score, 0 to 100",
        "url": "the audited URL, after redirects",
        "failed_audits": "weighted audits that scored 0",
        "warnings": "number of run warnings",
    }
    presets = (
        Preset(
            "accessible",
            "The accessibility score is at least {score}",
            "evidence.accessibility >= {score}",
            {"score": 90},
        ),
        # Performance scores vary by a few points between runs.
        Preset(
            "fast-enough",
            "The performance score is at least {score}",
            "evidence.performance >= {score}",
            {"score": 80},
        ),
    )
    first_facts = (*_SCORE_FACTS, "url")
    adverse_facts = (AdverseFact("warnings", "Warnings about the run"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return {"lighthouseVersion", "categories"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        if not {"lighthouseVersion", "categories"} <= report.keys():
            raise EvidenceRejected(
                "The file is not a Lighthouse report. Generate one with lighthouse --output=json."
            )
        categories = as_mapping(report["categories"])
        scores = ((name, _get_score(categories, name.replace("_", "-"))) for name in _SCORE_FACTS)
        measured: dict[str, Json] = {name: score for name, score in scores if score is not None}
        requested_url, final_url = (
            get_text(report, "requestedUrl"),
            get_text(report, "finalDisplayedUrl"),
        )
        facts: dict[str, Json] = {
            **measured,
            "url": truncate_line(final_url or get_text(report, "finalUrl") or requested_url, 500),
            "failed_audits": list(_find_failed_audits(report, categories)),
            "warnings": len(as_list(report.get("runWarnings"))),
        }
        name = truncate_line(requested_url, 200)
        error = as_mapping(report.get("runtimeError"))
        if error and error.get("code") != "NO_ERROR":
            summary = (
                "Lighthouse could not load the page: "
                f"{get_text(error, 'message') or get_text(error, 'code')}"
            )
            return Parsed(EvidenceOutcome.ERROR, facts, truncate_line(summary, 400), name)
        if not measured:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE, facts, "Lighthouse computed no scores.", name
            )
        summary = ", ".join(f"{name.replace('_', ' ')} {score}" for name, score in measured.items())
        if final_url and requested_url and final_url != requested_url:
            summary += f". Lighthouse audited {final_url} instead of {requested_url}"
        subject = f"{requested_url} {get_text(report, 'configSettings', 'formFactor')}"
        return Parsed(
            EvidenceOutcome.PASS,
            facts,
            truncate_line(f"{summary}.", 400),
            name,
            subjects=(subject,),
        )


def _get_score(categories: Facts, name: str) -> float | None:
    """Return a category's score from 0 to 100, or None if it could not be computed."""
    score = to_float(as_mapping(categories.get(name)).get("score"))
    return None if score is None else round(100 * score, 2)


def _find_failed_audits(report: Facts, categories: Facts) -> list[str]:
    weighted_audits = {
        get_text(audit, "id")
        for category in categories.values()
        for audit in iter_objects(as_mapping(category).get("auditRefs"))
        if to_float(audit.get("weight"))
    }
    audits = as_mapping(report.get("audits"))
    failed = [
        name for name in sorted(weighted_audits) if as_mapping(audits.get(name)).get("score") == 0
    ]
    return [truncate_line(name, 100) for name in failed[:_MAX_LISTED_AUDITS]]
