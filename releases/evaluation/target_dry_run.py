"""The result of a dry run of a change request against the environment's deployment target.

A worker runs it, because a cluster may not respond (``deployments.runner.dry_run``). The result is stored
on the change request with a digest of the target; if the target changes, the dry run is repeated
before approvals are requested.

If the target is unreachable, a promotion waits, so that nothing untested is approved. Rollbacks and
emergency changes do not wait: they are requested during outages, and the deployment repeats the dry
run before it changes anything.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from django.db.models import TextChoices

from common.canonical import canonical_digest
from releases.models import ChangeKind, ChangeRequest


class DryRunResult(TextChoices):
    """The outcome of a dry run."""

    WAITING = "waiting", "Pending"
    ACCEPTED = "accepted", "Passed"
    REFUSED = "refused", "Failed"
    NO_ANSWER = "no_answer", "No response"


@dataclass(frozen=True, kw_only=True)
class DryRun:
    """The latest dry run, as stored on the change request."""

    target: str
    """Digest of the target's description in the approval statement."""
    result: str = DryRunResult.WAITING
    sentence: str = ""
    at: str = ""
    """When the target responded, in ISO 8601."""
    tries: int = 0
    """The number of consecutive attempts without a response."""

    @property
    def obstacle(self) -> str:
        """The reason why this result blocks approval, or an empty string."""
        if self.result == DryRunResult.REFUSED:
            return self.sentence
        if self.result == DryRunResult.NO_ANSWER:
            return (
                f"The dry run could not reach the deployment target: {self.sentence} It will be "
                "retried automatically."
            )
        return ""


def get_target_dry_run(change_request: ChangeRequest, target: Mapping[str, Any]) -> DryRun:
    """Return the stored dry run for this exact target, or a pending one."""
    digest = canonical_digest(dict(target))
    if change_request.dry_run.get("target") == digest:
        return DryRun(**change_request.dry_run)
    return DryRun(target=digest)


def get_dry_run_blockers(change_request: ChangeRequest, dry_run: DryRun) -> list[str]:
    is_optional = change_request.kind != ChangeKind.PROMOTION
    if not dry_run.obstacle or (dry_run.result == DryRunResult.NO_ANSWER and is_optional):
        return []
    return [dry_run.obstacle]
