"""What runs in place of the approved versions, according to the environment's findings."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from deployments.findings.kinds import not_running
from deployments.findings.registry import get_finding_kinds


@dataclass(frozen=True)
class Drift:
    """The findings about an artifact.

    Attributes:
        running: The name of what runs instead of the approved version. Empty if that version runs.
        digest: Its digest, if it is known.
    """

    message: str = ""
    running: str = ""
    digest: str = ""


def build_drift(rows: Sequence[Sequence[Any]], *, is_deployed: bool) -> dict[str, Drift]:
    """Return the drift by artifact name, from the kind, message and facts of each finding."""
    restorable = {name for name, kind in get_finding_kinds().items() if kind.can_restore}
    drift: dict[str, Drift] = {}
    observed = defaultdict(list)
    for kind, message, facts in sorted(
        rows, key=lambda row: (row[0] in restorable, row[0] != not_running.KIND.name)
    ):
        artifact = facts["artifact"]
        if kind == not_running.KIND.name:
            drift[artifact] = Drift(message, "Not running")
        elif kind in restorable:
            observed[artifact].append(facts)
            drift[artifact] = Drift(message, *_identify(observed[artifact]))
        elif not is_deployed:
            drift[artifact] = Drift(message)
    return drift


def _identify(findings: Sequence[Mapping[str, Any]]) -> tuple[str, str]:
    """A finding about the spec has the image's name, and one about the pods has its digest."""
    facts = {name: value for each in findings for name, value in each.items()}
    image, _, pinned = facts.get("image", "").partition("@")
    name = image.rpartition("/")[2] or facts.get("version") or facts.get("value")
    digest = next(iter(facts.get("digests", ())), pinned)
    if ":/" in facts.get("value", ""):  # a reference says more than its version number
        name = facts["value"]
    is_unnamed = not name or (image and ":" not in name)
    return "Unapproved version" if is_unnamed else str(name), digest
