"""Parser for `helm diff upgrade --output structured` (`diff/structured.go`).

The report contains field values, including Secrets with `--show-secrets`, so the file is not
stored.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, Row, as_list
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import objects, text

LARGEST: Final = 16 * 1024 * 1024
_LISTED: Final = 100
_CHANGES: Final = {
    "ADD": "added",
    "REMOVE": "removed",
    "MODIFY": "changed",
    "MODIFY_SUPPRESSED": "changed",
}
_COUNTS: Final = ("added", "removed", "changed")


class ManifestDiff(Kind):
    """The `manifest_diff` evidence kind: the changes that an upgrade would make to a cluster."""

    kind = "manifest_diff"
    version = "2"
    title = "Manifest diff"
    report = "manifest diff"
    hint = "Kubernetes: changes that an upgrade would make (helm diff --output structured)"
    facts = {
        "added": "number of objects to add",
        "removed": "number of objects to remove",
        "changed": "number of objects to change",
        "by_kind": "number of affected objects by Kubernetes kind",
        "removed_objects": "the first 100 objects to remove",
        "images": "new images, with the objects that use them",
    }
    presets = (
        Preset(
            "nothing-removed", "No objects are removed from the cluster", "evidence.removed == 0"
        ),
    )
    first_facts = _COUNTS
    columns = ("Object", "Change")

    def looks_like(self, look: Look) -> bool:
        return _is_diff(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        if document != [] and not _is_diff(document):
            raise EvidenceRejected(
                "The file is not a manifest diff. Generate one with helm diff upgrade … --output structured."
            )
        # An unknown change type, such as OWNERSHIP, still counts as a change.
        changes = [
            (_CHANGES.get(text(entry, "changeType"), "changed"), entry)
            for entry in objects(document)
        ]
        counts = Counter(change for change, _ in changes)
        removed = [_name(entry) for change, entry in changes if change == "removed"]
        facts: dict[str, Json] = {
            **{name: counts[name] for name in _COUNTS},
            "by_kind": dict(
                Counter(clip(text(entry, "kind"), 100) for _, entry in changes).most_common(_LISTED)
            ),
            "removed_objects": list(removed[:_LISTED]),
            "images": [image for _, entry in changes for image in _images(entry)][:_LISTED],
        }
        count_list = ", ".join(f"{counts[name]} {name}" for name in _COUNTS if counts[name])
        summary = f"{count_list} in the cluster." if count_list else "No changes."
        namespaces = {text(entry, "namespace") for _, entry in changes} - {""}
        return Parsed(EvidenceOutcome.PASS, facts, summary, holds_secrets=True, subjects=namespaces)

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the objects that would be removed."""
        return [Row(str(name), "removed") for name in as_list(facts["removed_objects"])]


def _is_diff(document: Json) -> bool:
    entries = list(objects(document))
    return bool(entries) and all(
        {"changeType", "kind", "name"} <= entry.keys() for entry in entries
    )


def _name(entry: Facts) -> str:
    parts = (text(entry, "kind"), text(entry, "namespace"), text(entry, "name"))
    return clip(" ".join(filter(None, parts)), 300)


def _images(entry: Facts) -> Iterator[Json]:
    for change in objects(entry.get("changes")):
        is_image = text(change, "field") == "image" or text(change, "path").endswith("image")
        if is_image and isinstance(change.get("newValue"), str):
            yield {"object": _name(entry), "image": clip(str(change["newValue"]), 300)}
