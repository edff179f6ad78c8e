"""A finding for a workload or ConfigMap whose configuration changed outside a deployment."""

from collections.abc import Iterator
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.configuration.changes import describe_paths, describe_writers
from deployments.findings.context import DetectionContext


class ConfigurationDriftFinding(FindingKind):
    """Cannot be reverted by a change request: an apply or a Helm upgrade keeps fields that others added."""

    name = "configuration_drift"
    title = "Configuration drift"
    resolution = (
        "Resolved when the fields have their baseline values again. Undo the change in the "
        "cluster, because a redeployment may keep it. To keep the change, import the live state "
        "for approval."
    )
    position = 25
    is_outside_change = True
    skips_reported_locations = False
    has_diff = True

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Report each changed object once. The message names fields but never values."""
        for drift in context.configuration.drift:
            yield DetectedProblem(
                drift.location,
                f"{describe_writers(drift.changes)} changed the configuration of {drift.location}: "
                f"{describe_paths(drift.changes)}.",
                {"fingerprint": drift.fingerprint},
                artifact=drift.artifact,
                changes=drift.changes,
            )

    def is_checked(self, context: DetectionContext, location: str) -> bool:
        return not location.startswith(context.configuration.unchecked)


KIND: Final = ConfigurationDriftFinding()
