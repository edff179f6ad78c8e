"""Parser for API breaking-change reports from oasdiff and buf.

Sources: `oasdiff/oasdiff` formatters/changes.go and checker/level.go; `bufbuild/buf` bufanalysis.
"""

from collections import Counter
from collections.abc import Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.documents import read_document
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import (
    Kind,
    Row,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.values import number, objects, text

LARGEST: Final = 16 * 1024 * 1024
_LISTED: Final = 500
_LEVELS: Final = {3: "breaking", 2: "maybe_breaking", 1: "other"}
_COUNTS: Final = tuple(_LEVELS.values())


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
    presets = (Preset("api-kept", "No breaking API changes", "evidence.breaking == 0"),)
    first_facts = _COUNTS
    columns = ("Location", "Change")

    def looks_like(self, look: Look) -> bool:
        return _changes(look.document) is not None and look.document != []

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        changes = _changes(read_document(stream, limit=min(limit, LARGEST)))
        if changes is None:
            raise EvidenceRejected(
                "The file is not an oasdiff or buf report. Run oasdiff changelog --format json "
                "or buf breaking --error-format json."
            )
        counts = Counter(str(change["level"]) for change in changes)
        facts: dict[str, Json] = {name: counts[name] for name in _COUNTS}
        worst_first = sorted(changes, key=lambda change: _COUNTS.index(str(change["level"])))
        facts["changes"] = worst_first[:_LISTED]
        parts = [f"{counts[name]} {name.replace('_', ' ')}" for name in _COUNTS if counts[name]]
        outcome = EvidenceOutcome.FAIL if counts["breaking"] else EvidenceOutcome.PASS
        tools = {
            "buf" if str(change["path"]).endswith(".proto") else "oasdiff" for change in changes
        }
        return Parsed(outcome, facts, f"Changes: {', '.join(parts) or 'none'}.", tools=tools)

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the reports, for example those of several APIs."""
        facts = summed(reports, _COUNTS)
        changes = [change for report in reports for change in as_list(report.facts["changes"])]
        changes.sort(key=lambda change: _COUNTS.index(str(as_mapping(change)["level"])))
        facts["changes"] = changes[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the breaking and potentially breaking changes."""
        return [
            Row(f"{change['operation']} {change['path']}".strip(), str(change["text"]))
            for change in map(as_mapping, as_list(facts["changes"])[:50])
            if change["level"] != "other"
        ]


def _changes(document: Json) -> list[dict[str, Json]] | None:
    """Return the changes in a common format, or None if the document is from neither tool."""
    fields = as_mapping(document)
    entries = list(objects(fields.get("changes") if "changes" in fields else document))
    if document == [] or ("changes" in fields and not entries):
        return []
    if entries and all({"id", "text", "level"} <= change.keys() for change in entries):
        return [_of_oasdiff(change) for change in entries]
    lines = entries or [fields]
    if all({"path", "type", "message", "start_line"} <= line.keys() for line in lines):
        return [
            _change(text(line, "type"), "breaking", "", text(line, "path"), text(line, "message"))
            for line in lines
        ]
    return None


def _of_oasdiff(change: Facts) -> dict[str, Json]:
    # Treat a level added by a future oasdiff version as breaking.
    level = _LEVELS.get(int(number(change.get("level")) or 3), "breaking")
    return _change(
        text(change, "id"),
        level,
        text(change, "operation"),
        text(change, "path"),
        text(change, "text"),
    )


def _change(id_: str, level: str, operation: str, path: str, description: str) -> dict[str, Json]:
    fields = {"id": id_, "level": level, "operation": operation, "path": path, "text": description}
    return {name: clip(value, 300) for name, value in fields.items()}
