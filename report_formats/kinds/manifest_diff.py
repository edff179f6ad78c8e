"""Parser for `helm diff upgrade --output structured` (`diff/structured.go`).

The report contains field values, including Secrets with `--show-secrets`, so the file is not
stored.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, Row, as_list
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
MAX_LISTED_OBJECTS: Final = 100
_CHANGE_TYPES: Final = {
    "ADD": "added",
    "REMOVE": "removed",
    "MODIFY": "changed",
    "MODIFY_SUPPRESSED": "changed",
}
_COUNT_FACTS: Final = ("added", "removed", "changed")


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
        "rbac_objects": "rendered diffs only: the first 100 affected roles, bindings and service accounts",
        "hooks": "rendered diffs only: the first 100 Helm and Argo CD hooks, changed or not",
        "ignored_values": "rendered diffs only: changed Helm values that the chart ignores",
    }
    problem_nouns = {"removed": ("object would be removed", "objects would be removed")}
    presets = (
        Preset(
            "nothing-removed", "No objects are removed from the cluster", "evidence.removed == 0"
        ),
    )
    first_facts = _COUNT_FACTS
    columns = ("Object", "Change")
    adverse_facts = (
        AdverseFact("removed", "Objects to delete", listed_in="removed_objects", is_serious=True),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        return _is_diff(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        if document != [] and not _is_diff(document):
            raise EvidenceRejected(
                "The file is not a manifest diff. Generate one with helm diff upgrade … --output structured."
            )
        # An unknown change type, such as OWNERSHIP, still counts as a change.
        changes = [
            (_CHANGE_TYPES.get(get_text(entry, "changeType"), "changed"), entry)
            for entry in iter_objects(document)
        ]
        counts = Counter(change for change, _ in changes)
        removed = [_format_object_name(entry) for change, entry in changes if change == "removed"]
        facts: dict[str, Json] = {
            **{name: counts[name] for name in _COUNT_FACTS},
            "by_kind": dict(
                Counter(
                    truncate_line(get_text(entry, "kind"), 100) for _, entry in changes
                ).most_common(MAX_LISTED_OBJECTS)
            ),
            "removed_objects": list(removed[:MAX_LISTED_OBJECTS]),
            "images": [image for _, entry in changes for image in _iter_new_images(entry)][
                :MAX_LISTED_OBJECTS
            ],
        }
        count_list = ", ".join(f"{counts[name]} {name}" for name in _COUNT_FACTS if counts[name])
        summary = f"{count_list} in the cluster." if count_list else "No changes."
        namespaces = {get_text(entry, "namespace") for _, entry in changes} - {""}
        return Parsed(EvidenceOutcome.PASS, facts, summary, holds_secrets=True, subjects=namespaces)

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the objects that would be removed."""
        return [Row(str(name), "removed") for name in as_list(facts["removed_objects"])]


def _is_diff(document: Json) -> bool:
    entries = list(iter_objects(document))
    return bool(entries) and all(
        {"changeType", "kind", "name"} <= entry.keys() for entry in entries
    )


def _format_object_name(entry: Facts) -> str:
    parts = (get_text(entry, "kind"), get_text(entry, "namespace"), get_text(entry, "name"))
    return truncate_line(" ".join(filter(None, parts)), 300)


def _iter_new_images(entry: Facts) -> Iterator[Json]:
    for change in iter_objects(entry.get("changes")):
        is_image = get_text(change, "field") == "image" or get_text(change, "path").endswith(
            "image"
        )
        if is_image and isinstance(change.get("newValue"), str):
            yield {
                "object": _format_object_name(entry),
                "image": truncate_line(str(change["newValue"]), 300),
            }
