"""What changed in an interface, and whether it breaks those who use it.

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
    """Facts: breaking, maybe_breaking, other, changes (id, level, operation, path, text)."""

    kind = "api_changes"
    version = "1"
    title = "Changes of an API"
    report = "report about changes of an API"
    hint = "API changes: oasdiff or buf"
    facts = {
        "breaking": "changes that break callers",
        "maybe_breaking": "changes that may",
        "other": "all others",
        "changes": "the first 500",
    }
    presets = (
        Preset("api-kept", "No change of the API breaks its callers", "evidence.breaking == 0"),
    )
    first_facts = _COUNTS
    columns = ("Where", "What changed")

    def looks_like(self, look: Look) -> bool:
        """Return whether one of the tools writes so."""
        return _changes(look.document) is not None and look.document != []

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the changes; raise EvidenceRejected for any other report."""
        changes = _changes(read_document(stream, limit=min(limit, LARGEST)))
        if changes is None:
            raise EvidenceRejected(
                "The report is neither of oasdiff (changelog --format json) nor of buf (breaking "
                "--error-format json)."
            )
        counts = Counter(str(each["level"]) for each in changes)
        facts: dict[str, Json] = {name: counts[name] for name in _COUNTS}
        worst_first = sorted(changes, key=lambda each: _COUNTS.index(str(each["level"])))
        facts["changes"] = worst_first[:_LISTED]
        said = [f"{counts[name]} {name.replace('_', ' ')}" for name in _COUNTS if counts[name]]
        outcome = EvidenceOutcome.FAIL if counts["breaking"] else EvidenceOutcome.PASS
        tools = {
            "buf" if str(change["path"]).endswith(".proto") else "oasdiff" for change in changes
        }
        return Parsed(outcome, facts, f"Changes: {', '.join(said) or 'none'}.", tools=tools)

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum, as for several interfaces."""
        facts = summed(reports, _COUNTS)
        changes = [each for one in reports for each in as_list(one.facts["changes"])]
        changes.sort(key=lambda each: _COUNTS.index(str(as_mapping(each)["level"])))
        facts["changes"] = changes[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the changes that break something, or may."""
        return [
            Row(f"{each['operation']} {each['path']}".strip(), str(each["text"]))
            for each in map(as_mapping, as_list(facts["changes"])[:50])
            if each["level"] != "other"
        ]


def _changes(document: Json) -> list[dict[str, Json]] | None:
    """Return the changes in one form; None for what neither tool writes."""
    members = as_mapping(document)
    listed = list(objects(members.get("changes") if "changes" in members else document))
    if document == [] or ("changes" in members and not listed):
        return []
    if listed and all({"id", "text", "level"} <= each.keys() for each in listed):
        return [_of_oasdiff(each) for each in listed]
    lines = listed or [members]
    if all({"path", "type", "message", "start_line"} <= each.keys() for each in lines):
        return [
            _change(text(each, "type"), "breaking", "", text(each, "path"), text(each, "message"))
            for each in lines
        ]
    return None


def _of_oasdiff(change: Facts) -> dict[str, Json]:
    # A level that comes later is at least as bad as the worst one known.
    level = _LEVELS.get(int(number(change.get("level")) or 3), "breaking")
    return _change(
        text(change, "id"),
        level,
        text(change, "operation"),
        text(change, "path"),
        text(change, "text"),
    )


def _change(id_: str, level: str, operation: str, path: str, said: str) -> dict[str, Json]:
    named = {"id": id_, "level": level, "operation": operation, "path": path, "text": said}
    return {name: clip(value, 300) for name, value in named.items()}
