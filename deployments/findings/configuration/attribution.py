"""Decide which configuration changes a deployment made, so that it does not absorb unrelated drift."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from deployments.clients.cluster import FIELD_MANAGER
from deployments.findings.configuration.changes import FieldChange
from deployments.findings.configuration.storage import load_diff
from deployments.models import Deployment, DeploymentState, Target
from models_registry.models import Finding

CLOCK_TOLERANCE: Final = timedelta(seconds=30)
"""The allowed difference between the cluster's clock and Gatehouse's."""

_INTERACTIVE_MANAGERS: Final = frozenset(
    {"kubectl-set", "kubectl-edit", "kubectl-patch", "kubectl-label", "kubectl-annotate"}
)


@dataclass(frozen=True)
class Attribution:
    """The successful deployments since the baseline was recorded.

    Attributes:
        periods: the start and end of each one, except for imports, which change nothing.
        known_drift: the changes in unresolved findings, with their locations.
    """

    executor: str
    periods: Sequence[tuple[datetime, datetime]]
    known_drift: frozenset[tuple[str, FieldChange]]

    @classmethod
    def load(cls, target: Target, after: int | None) -> Attribution:
        """Read the deployments after the given one. Runs two queries."""
        periods = Deployment.objects.filter(
            environment=target.environment_id,
            state=DeploymentState.SUCCEEDED,
            pk__gt=after or 0,
            change_request__imported__isnull=True,
        ).values_list("started_at", "finished_at")
        findings = Finding.objects.unsettled().filter(
            environment=target.environment_id, diff__isnull=False
        )
        return cls(
            target.executor,
            [(start, end) for start, end in periods if end is not None],
            frozenset(
                (finding.place, change)
                for finding in findings.select_related("diff")
                for change in load_diff(finding)
            ),
        )

    def is_deployed(self, location: str, change: FieldChange) -> bool:
        """Return whether a deployment made the change."""
        at = datetime.fromisoformat(change.at) if change.at else None
        for start, end in self.periods:
            is_during = at is None or start - CLOCK_TOLERANCE <= at <= end + CLOCK_TOLERANCE
            if is_during and (location, change) not in self.known_drift and self._may_write(change):
                return True
        return False

    def is_interference(self, change: FieldChange) -> bool:
        """Return whether someone set the field with kubectl after a deployment had started."""
        if change.by not in _INTERACTIVE_MANAGERS or not change.at or self._may_write(change):
            return False
        at = datetime.fromisoformat(change.at)
        return any(at >= start.replace(microsecond=0) for start, _ in self.periods)

    def _may_write(self, change: FieldChange) -> bool:
        if self.executor == "kubernetes":
            return change.by in {FIELD_MANAGER, ""}
        if self.executor == "helm":
            return not change.by.startswith("kubectl")
        return self.executor != "gitops" or change.by not in _INTERACTIVE_MANAGERS
