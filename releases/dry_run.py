"""What an environment's target said when it was asked, without effect, whether it would take a change.

A worker asks, since a cluster may not answer (``deployments.dry_run``). The answer stands on the change
request, with the target as it was then: another target is asked again before anybody else is asked to sign.

When nobody could ask, a promotion waits for the answer: nobody signs what nobody tried. A rollback and an
emergency change do not wait, since they are asked for while things are broken, and the plan of the carry-out
tries the same again before anything is changed.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from django.db.models import TextChoices

from common.canonical import digest_of
from releases.models import ChangeKind, ChangeRequest


class DryRunResult(TextChoices):
    """What came of it."""

    WAITING = "waiting", "Not asked yet"
    ACCEPTED = "accepted", "Would be taken"
    REFUSED = "refused", "Would be refused"
    NO_ANSWER = "no_answer", "No answer"


@dataclass(frozen=True, kw_only=True)
class DryRun:
    """The newest answer, as the change request keeps it."""

    target: str
    """Digest of what the statement says about the target."""
    result: str = DryRunResult.WAITING
    sentence: str = ""
    at: str = ""
    """When it was given, in ISO 8601."""
    tries: int = 0
    """How often in a row there was none."""

    @property
    def obstacle(self) -> str:
        """Why nobody is asked to sign, if that is so."""
        if self.result == DryRunResult.REFUSED:
            return self.sentence
        if self.result == DryRunResult.NO_ANSWER:
            return (
                f"Nobody could ask the target whether it takes this: {self.sentence} It is asked again by "
                "itself."
            )
        return ""


def dry_run_of(change_request: ChangeRequest, target: Mapping[str, Any]) -> DryRun:
    """Return the answer of this very target; one that waits to be asked when there is none."""
    digest = digest_of(dict(target))
    if change_request.dry_run.get("target") == digest:
        return DryRun(**change_request.dry_run)
    return DryRun(target=digest)


def obstacles_of(change_request: ChangeRequest, dry_run: DryRun) -> list[str]:
    """Return what the answer puts in the way of asking people."""
    may_go_untried = change_request.kind != ChangeKind.PROMOTION
    if not dry_run.obstacle or (dry_run.result == DryRunResult.NO_ANSWER and may_go_untried):
        return []
    return [dry_run.obstacle]
