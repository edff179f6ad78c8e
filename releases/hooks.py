"""What ``releases`` needs from higher apps and layers, such as deployment targets and monitoring rules."""

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.db.models import Exists

from catalog.models import ArtifactVersion, Environment
from common.hooks import Hook

TargetDescriber = Callable[[Environment], dict[str, Any]]
ObstacleFinder = Callable[[Sequence[ArtifactVersion], Environment], tuple[Sequence[str], bool]]

STATEMENT_TARGET: Final = Hook[TargetDescriber]("statement target", setting="STATEMENT_TARGET")
"""Returns the target's part of the approval statement."""

TARGET_OBSTACLES: Final = Hook[ObstacleFinder]("target obstacles", setting="TARGET_OBSTACLES")
"""Returns why the target cannot deploy the versions, and whether it supports a dry run."""

NotAppliedFinder = Callable[
    [Sequence[ArtifactVersion], Environment, Mapping[str, Any] | None], Mapping[int, str]
]

TARGET_NOT_APPLIED: Final = Hook[NotAppliedFinder]("target not applied")
"""Returns a message by artifact ID for each of a request's versions that the target will not apply.

The third argument is ``ChangeRequest.delivery``.
"""

TARGET_PINS_IMAGES: Final = Hook[Callable[[int], bool]]("target pins images")
"""Returns whether the target of the environment with this ID deploys images by digest."""

TARGET_TAKES_VALUES: Final = Hook[Callable[[Environment], bool]](
    "target takes values", setting="TARGET_TAKES_VALUES"
)
"""Returns whether the target uses Helm values."""

RECORD_HISTORY: Final = Hook[Callable[[int], None]]("record history")
"""Adds the deployments and retirements that are missing from the history of the environment with this ID."""

WAS_VERIFIED: Final = Hook[Callable[[], Exists]]("was verified")
"""Returns the condition that a change request's deployment verified the live state."""


class MonitoredReports(NamedTuple):
    """The reports that a monitoring rule reads, or read until its removal. An empty name matches all."""

    environment_id: int
    kind: str
    name: str
    until: datetime | None


MonitoredReportsFinder = Callable[[int, Collection[int]], Sequence[MonitoredReports]]

MONITORED_REPORTS: Final = Hook[MonitoredReportsFinder]("monitored reports")
"""Returns what is monitored for an artifact ID in the environments with these IDs."""

RetrainingCauseFinder = Callable[[Collection[int]], Mapping[int, tuple[str, str]]]

RETRAINING_CAUSES: Final = Hook[RetrainingCauseFinder]("retraining causes")
"""Returns artifact version ID → the message and URL of the finding that led to its training."""

ReviewFinder = Callable[[Collection[int]], Mapping[int, object]]

VALID_CARD_REVIEWS: Final = Hook[ReviewFinder]("valid card reviews")
"""Returns artifact version ID → the review that counts for its card."""
