"""What an upgrade would change in a cluster: `helm diff upgrade --output structured` (`diff/structured.go`).

Values are in the file, with `--show-secrets` those of Secrets too, so it is not kept.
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
    """Facts: added, removed, changed, by_kind, removed_objects, images."""

    kind = "manifest_diff"
    version = "2"
    title = "Changes in the cluster"
    report = "comparison of manifests"
    hint = "Kubernetes: what an upgrade would change (helm diff --output structured)"
    facts = {
        "added": "objects that would be new",
        "removed": "objects that would go",
        "changed": "objects that would change",
        "by_kind": "how many of each kind",
        "removed_objects": "the first 100",
        "images": "images that would be new, with their object",
    }
    presets = (
        Preset("nothing-removed", "Nothing is removed from the cluster", "evidence.removed == 0"),
    )
    first_facts = _COUNTS
    columns = ("Object", "What happens")

    def looks_like(self, look: Look) -> bool:
        """Return whether helm diff writes so."""
        return _is_diff(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return what would change; raise EvidenceRejected for any other report."""
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        if document != [] and not _is_diff(document):
            raise EvidenceRejected(
                "The report is no comparison of manifests: helm diff upgrade … --output structured."
            )
        # A change type that is unknown here, such as OWNERSHIP, is still a change.
        real = [
            (_CHANGES.get(text(entry, "changeType"), "changed"), entry)
            for entry in objects(document)
        ]
        counts = Counter(change for change, _ in real)
        removed = [_name(each) for change, each in real if change == "removed"]
        facts: dict[str, Json] = {
            **{name: counts[name] for name in _COUNTS},
            "by_kind": dict(
                Counter(clip(text(each, "kind"), 100) for _, each in real).most_common(_LISTED)
            ),
            "removed_objects": list(removed[:_LISTED]),
            "images": [one for _, each in real for one in _images(each)][:_LISTED],
        }
        said = ", ".join(f"{counts[name]} {name}" for name in _COUNTS if counts[name])
        sentence = f"{said} in the cluster." if said else "Nothing would change."
        namespaces = {text(entry, "namespace") for _, entry in real} - {""}
        return Parsed(
            EvidenceOutcome.PASS, facts, sentence, holds_secrets=True, subjects=namespaces
        )

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return what would go."""
        return [Row(str(each), "removed") for each in as_list(facts["removed_objects"])]


def _is_diff(document: Json) -> bool:
    found = list(objects(document))
    return bool(found) and all({"changeType", "kind", "name"} <= each.keys() for each in found)


def _name(entry: Facts) -> str:
    words = (text(entry, "kind"), text(entry, "namespace"), text(entry, "name"))
    return clip(" ".join(filter(None, words)), 300)


def _images(entry: Facts) -> Iterator[Json]:
    for change in objects(entry.get("changes")):
        is_image = text(change, "field") == "image" or text(change, "path").endswith("image")
        if is_image and isinstance(change.get("newValue"), str):
            yield {"object": _name(entry), "image": clip(str(change["newValue"]), 300)}
