"""Load the finding kinds and run their detectors."""

from collections.abc import Iterator
from functools import cache

from common.plugins import load_modules
from deployments.findings import kinds
from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Situation


@cache
def known_kinds() -> dict[str, FindingKind]:
    """Return the finding kinds by name, in priority order."""
    loaded = [module.KIND for module in load_modules(kinds)]
    return {kind.name: kind for kind in sorted(loaded, key=lambda kind: kind.position)}


def judge(context: Situation) -> Iterator[tuple[FindingKind, Found]]:
    """Yield the detected problems. Most kinds skip a location that an earlier kind has reported."""
    reported: set[str] = set()
    for kind in known_kinds().values():
        for problem in list(kind.look(context)):
            if kind.yields and problem.place in reported:
                continue
            reported.add(problem.place)
            yield kind, problem
