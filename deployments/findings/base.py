"""The base class for finding kinds."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from deployments.findings.configuration.changes import FieldChange
from deployments.findings.context import DetectionContext
from models_registry.models import Severity


@dataclass(frozen=True)
class DetectedProblem:
    """A detected problem.

    Attributes:
        location: the location as display text. A location has at most one finding of each kind.
        message: the actual state, the expected state and, if known, who changed it.
        facts: canonical JSON that identifies the problem. Different facts mean a new finding.
        details: stored with the facts of a new finding, without identifying it.
        artifact: the name of the affected bound artifact, if any.
        changes: the changed fields. Their values must stay out of ``message`` and ``facts``.
        grace_period: replaces the grace period of its kind.
        unapproved: the digests observed in place of the approved one, or references without a digest.
    """

    location: str
    message: str
    facts: Mapping[str, Any] = field(default_factory=dict)
    artifact: str = ""
    changes: Sequence[FieldChange] = field(default=(), repr=False)
    grace_period: timedelta | None = None
    unapproved: frozenset[str] = frozenset()
    details: Mapping[str, Any] = field(default_factory=dict)


class FindingKind:
    """A kind of finding.

    Attributes:
        name: the stable identifier used in the database and the API.
        title: the display name.
        resolution: a sentence that explains when the finding is resolved.
        position: the priority. More specific kinds come first.
        skips_reported_locations: whether to skip locations that an earlier kind has reported.
        grace_period: how long the problem must persist, so that rollouts do not open findings.
        is_watched: whether the watcher opens and resolves it.
        is_outside_change: whether it reports a change made without a change request.
        can_restore: whether redeploying the approved version would resolve it.
        can_adopt: whether the live state can be submitted for approval.
        has_diff: whether its problems have ``changes``.
    """

    name: str
    title: str
    resolution: str
    position: int
    skips_reported_locations: bool = True
    grace_period: timedelta = timedelta(0)
    is_watched: bool = True
    is_outside_change: bool = False
    can_restore: bool = False
    can_adopt: bool = False
    has_diff: bool = False

    def severity(self, context: DetectionContext) -> Severity:
        return Severity.CRITICAL if context.is_production else Severity.HIGH

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Yield the problems of this kind. Reads only the given context."""
        return iter(())

    def is_checked(self, context: DetectionContext, location: str) -> bool:
        """Return whether ``detect`` could examine the location. If not, its finding stays as it is."""
        return True
