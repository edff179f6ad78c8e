"""A post-deploy check whose result is reported by a user."""

from datetime import datetime
from typing import Final

from catalog.models import Environment
from deployments.checks.base import (
    PostDeployCheckConfig,
    PostDeployCheckKind,
    ProbeOutcome,
    ProbeResult,
)


class ManualVerification(PostDeployCheckKind):
    """A user with the deploy permission reports the result on the change request page."""

    name = "word"
    title = "Manual verification"
    is_manual = True

    def validate(self, config: PostDeployCheckConfig) -> str:
        """Require a deadline."""
        return (
            "" if config.get("minutes") else "set minutes to the time allowed for the verification."
        )

    def probe(
        self, config: PostDeployCheckConfig, environment: Environment, since: datetime
    ) -> ProbeResult:
        """Return an inconclusive result, because only a user can decide."""
        return ProbeResult(ProbeOutcome.INCONCLUSIVE, "Waiting for manual verification.")


KIND: Final = ManualVerification()
