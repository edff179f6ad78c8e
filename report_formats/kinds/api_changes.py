"""Parser for API breaking-change reports from oasdiff and buf.

Sources: `oasdiff/oasdiff` formatters/changes.go and checker/level.go; `bufbuild/buf` bufanalysis.
"""

from collections import Counter
from collections.abc import Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import (
    AdverseFact,
    Kind,
    Row,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_or_xml import read_document
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_LISTED_CHANGES: Final = 500
_LEVELS: Final = {3: "breaking", 2: "maybe_breaking", 1: "other"}
_COUNT_FACTS: Final = tuple(_LEVELS.values())


class ApiChanges(Kind):
    """The `api_changes` evidence kind: API changes counted by how likely they are to break clients."""

    kind = "api_changes"
    version = "1"
    title = "API changes"
    report = "API change report"
    hint = "API changes: oasdiff or buf"
    facts = {
        "breaking": "number of breaking changes",
        "maybe_breaking": "number of potentially breaking changes",
        "other": "number of non-breaking changes",
        "changes": "the first 500 changes",
    }
    problem_nouns = {
        "breaking": ("breaking API change", "breaking API changes"),
        "maybe_breaking": ("potentially breaking API change", "potentially breaking API changes"),
    }
    listed_problem = "breaking"
    next_step = "Restore compatibility"
    presets = (Preset("api-kept", "No breaking API changes", "evidence.breaking == 0"),)
    first_facts = _COUNT_FACTS
    columns = ("Location", "Change")
    adverse_facts = (AdverseFact("maybe_breaking", "Potentially breaking changes"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return _extract_changes(look.document) is not None and look.document != []

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        changes = _extract_changes(read_document(stream, limit=min(limit, MAX_REPORT_BYTES)))
        if changes is None:
            raise EvidenceRejected(
                "The file is not an oasdiff or buf report. Run oasdiff changelog --format json "
                "or buf breaking --error-format json."
            )
        counts = Counter(str(change["level"]) for change in changes)
        facts: dict[str, Json] = {name: counts[name] for name in _COUNT_FACTS}
        worst_first = sorted(changes, key=lambda change: _COUNT_FACTS.index(str(change["level"])))
        facts["changes"] = worst_first[:_MAX_LISTED_CHANGES]
        parts = [
            f"{counts[name]} {name.replace('_', ' ')}" for name in _COUNT_FACTS if counts[name]
        ]
        outcome = EvidenceOutcome.FAIL if counts["breaking"] else EvidenceOutcome.PASS
        tools = {
            "buf" if str(change["path"]).endswith(".proto") else "oasdiff" for change in changes
        }
        return Parsed(outcome, facts, f"Changes: {', '.join(parts) or 'none'}.", tools=tools)

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the reports, for example those of several APIs."""
        facts = sum_facts(reports, _COUNT_FACTS)
        changes = [change for report in reports for change in as_list(report.facts["changes"])]
        changes.sort(key=lambda change: _COUNT_FACTS.index(str(as_mapping(change)["level"])))
        facts["changes"] = changes[:_MAX_LISTED_CHANGES]
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the breaking and potentially breaking changes."""
        return [
            Row(f"{change['operation']} {change['path']}".strip(), str(change["text"]))
            for change in map(as_mapping, as_list(facts["changes"])[:50])
            if change["level"] != "other"
        ]


def _extract_changes(document: Json) -> list[dict[str, Json]] | None:
    """Return the changes in a common format, or None if the document is from neither tool."""
    fields = as_mapping(document)
    entries = list(iter_objects(fields.get("changes") if "changes" in fields else document))
    if document == [] or ("changes" in fields and not entries):
        return []
    if entries and all({"id", "text", "level"} <= change.keys() for change in entries):
        return [_convert_oasdiff_change(change) for change in entries]
    lines = entries or [fields]
    if all({"path", "type", "message", "start_line"} <= line.keys() for line in lines):
        return [
            _build_change(
                get_text(line, "type"),
                "breaking",
                "",
                get_text(line, "path"),
                get_text(line, "message"),
            )
            for line in lines
        ]
    return None


def _convert_oasdiff_change(change: Facts) -> dict[str, Json]:
    # Treat a level added by a future oasdiff version as breaking.
    level = _LEVELS.get(int(to_float(change.get("level")) or 3), "breaking")
    return _build_change(
        get_text(change, "id"),
        level,
        get_text(change, "operation"),
        get_text(change, "path"),
        get_text(change, "text"),
    )


def _build_change(
    id_: str, level: str, operation: str, path: str, description: str
) -> dict[str, Json]:
    fields = {"id": id_, "level": level, "operation": operation, "path": path, "text": description}
    return {name: truncate_line(value, 300) for name, value in fields.items()}
