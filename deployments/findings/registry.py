"""Load the finding kinds and run their detectors."""

from collections.abc import Iterator
from functools import cache

from common.plugins import load_modules
from deployments.findings import kinds
from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import DetectionContext


@cache
def get_finding_kinds() -> dict[str, FindingKind]:
    """Return the finding kinds by name, in priority order."""
    loaded = [module.KIND for module in load_modules(kinds)]
    return {kind.name: kind for kind in sorted(loaded, key=lambda kind: kind.position)}


def detect_problems(context: DetectionContext) -> Iterator[tuple[FindingKind, DetectedProblem]]:
    """Yield the detected problems. Most kinds skip a location that an earlier kind has reported."""
    reported: set[str] = set()
    for kind in get_finding_kinds().values():
        for problem in list(kind.detect(context)):
            if kind.skips_reported_locations and problem.location in reported:
                continue
            reported.add(problem.location)
            yield kind, problem
