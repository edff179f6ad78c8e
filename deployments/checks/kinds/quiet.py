"""A post-deploy check that fails if an alert or another finding is opened."""

from datetime import datetime
from typing import Final

from catalog.models import Environment
from deployments.checks.kind import CheckKind, Look, Outcome, Wanted
from models_registry.models import Finding


class Quiet(CheckKind):
    """Ignores findings that were opened before the deployment started."""

    name = "quiet"
    title = "No new findings"

    def look(self, config: Wanted, environment: Environment, since: datetime) -> Look:
        """Check for open findings created since the given time."""
        newer = Finding.objects.open().filter(environment=environment, found_at__gte=since)
        finding = newer.order_by("pk").first()
        if finding is not None:
            return Look(Outcome.BROKEN, finding.sentence)
        return Look(Outcome.HOLDS, "No findings were opened.")


KIND: Final = Quiet()
