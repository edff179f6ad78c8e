"""Finds the kinds of finding, and asks them all."""

from collections.abc import Iterator
from functools import cache

from common.plugins import load_modules
from deployments.findings import kinds
from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Situation


@cache
def known_kinds() -> dict[str, FindingKind]:
    """Return every kind by its name, the most telling first."""
    found = [module.KIND for module in load_modules(kinds)]
    return {each.name: each for each in sorted(found, key=lambda each: each.position)}


def judge(situation: Situation) -> Iterator[tuple[FindingKind, Found]]:
    """Yield what is wrong; a place that one kind explains is not explained again by one that yields."""
    explained: set[str] = set()
    for kind in known_kinds().values():
        for found in list(kind.look(situation)):
            if kind.yields and found.place in explained:
                continue
            explained.add(found.place)
            yield kind, found
