"""A post-deploy check whose result is reported by a user."""

from datetime import datetime
from typing import Final

from catalog.models import Environment
from deployments.checks.kind import CheckKind, Look, Outcome, Wanted


class Word(CheckKind):
    """A user with the deploy permission reports the result on the change request page."""

    name = "word"
    title = "Manual verification"
    is_said = True

    def complaint(self, config: Wanted) -> str:
        """Require a deadline."""
        return (
            "" if config.get("minutes") else "set minutes to the time allowed for the verification."
        )

    def look(self, config: Wanted, environment: Environment, since: datetime) -> Look:
        """Return an inconclusive result, because only a user can decide."""
        return Look(Outcome.INCONCLUSIVE, "Waiting for manual verification.")


KIND: Final = Word()
