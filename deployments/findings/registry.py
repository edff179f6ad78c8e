"""Load the finding kinds and run their detectors."""

from collections.abc import Iterator
from functools import cache

from django.utils import timezone

from common.plugins import load_modules
from deployments.findings import kinds
from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import DetectionContext
from deployments.findings.leftovers import LeftoverAttribution
from models_registry.models import FindingKind as ModelFindingKind


@cache
def get_finding_kinds() -> dict[str, FindingKind]:
    """Return the finding kinds by name, in priority order."""
    loaded = [module.KIND for module in load_modules(kinds)]
    return {kind.name: kind for kind in sorted(loaded, key=lambda kind: kind.position)}


def get_finding_titles() -> dict[str, str]:
    """Return the titles of the live state and model finding kinds by name, in alphabetical order."""
    titles = {name: kind.title for name, kind in get_finding_kinds().items()}
    titles |= {name: str(label) for name, label in ModelFindingKind.choices}
    return dict(sorted(titles.items(), key=lambda item: item[1]))


def detect_problems(context: DetectionContext) -> Iterator[tuple[FindingKind, DetectedProblem]]:
    """Yield the detected problems. Most kinds skip a location that an earlier kind has reported."""
    reported: set[str] = set()
    leftovers = LeftoverAttribution(context.environment, context.approved, timezone.now())
    for kind in get_finding_kinds().values():
        for problem in list(kind.detect(context)):
            if kind.skips_reported_locations and problem.location in reported:
                continue
            reported.add(problem.location)
            yield kind, leftovers.attribute(problem)
