"""A post-deploy check that fails if an alert or another finding is opened."""

from datetime import datetime
from typing import Final

from catalog.models import Environment
from deployments.checks.base import (
    PostDeployCheckConfig,
    PostDeployCheckKind,
    ProbeOutcome,
    ProbeResult,
)
from deployments.models.target import SHARED_DESTINATION_KIND
from models_registry.models import Finding
from models_registry.models.finding import VULNERABILITY_KIND
from releases.validation.findings import OVERDUE_KINDS


class NoNewFindingsCheck(PostDeployCheckKind):
    """Ignores findings that were opened before the deployment started."""

    name = "quiet"
    title = "No new findings"

    def probe(
        self, config: PostDeployCheckConfig, environment: Environment, since: datetime
    ) -> ProbeResult:
        """Check for open findings created since the given time."""
        newer = Finding.objects.open().filter(environment=environment, found_at__gte=since)
        unrelated = [SHARED_DESTINATION_KIND, VULNERABILITY_KIND, *OVERDUE_KINDS]
        finding = newer.exclude(kind__in=unrelated).order_by("pk").first()
        if finding is not None:
            return ProbeResult(ProbeOutcome.FAILING, finding.sentence)
        return ProbeResult(ProbeOutcome.PASSING, "No findings were opened.")


KIND: Final = NoNewFindingsCheck()
