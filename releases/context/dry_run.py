"""The result of a dry run of a change request against the environment's deployment target.

A worker runs it, because a cluster may not respond (``deployments.runner.dry_run``). The result is stored
on the change request with a digest of the target; if the target changes, the dry run is repeated
before approvals are requested.

If the target is unreachable, a promotion waits, so that nothing untested is approved. Rollbacks and
emergency changes do not wait: they are requested during outages, and the deployment repeats the dry
run before it changes anything. If the target renders manifests, every request waits for its diff.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from django.db.models import TextChoices

from common.canonical import canonical_digest
from releases.models import ChangeRequest
from releases.state_history.reader import find_last_success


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
    diff: Mapping[str, Any] = field(default_factory=dict)
    """The rendered diff: ``digest``, ``before``, ``after``, ``facts`` and warnings; see ``RenderedDiff``."""

    def serialize(self) -> dict[str, Any]:
        """Return the stored form. Earlier releases reject unknown keys, so ``diff`` is omitted if empty."""
        return {name: value for name, value in asdict(self).items() if value or name != "diff"}

    @property
    def statement_entry(self) -> dict[str, Any]:
        """The diff's entry in the approval statement; empty if there is none."""
        if not self.diff:
            return {}
        digests = {name: self.diff[name] for name in ("digest", "before", "after")}
        return digests | {
            name: self.diff["facts"][name] for name in ("added", "removed", "changed")
        }

    @property
    def side_effects(self) -> list[str]:
        """What the diff changes besides the request's artifacts. Without a diff, the request waits."""
        unchecked = ["Its manifest diff has not been checked yet."]  # stored by an earlier release
        return list(self.diff.get("side_effects", unchecked)) if self.diff else []

    @property
    def chart_effects(self) -> list[str]:
        """What a new chart changes besides versions and images."""
        return list(self.diff.get("chart_effects", ()))


def needs_diff(change_request: ChangeRequest, target: Mapping[str, Any]) -> bool:
    """Return whether the request can be approved only with a rendered diff."""
    return bool(target.get("renders")) and not change_request.imported


def get_target_dry_run(change_request: ChangeRequest, target: Mapping[str, Any]) -> DryRun:
    """Return the stored dry run for this exact target, or a pending one.

    A diff is also outdated once another request has been deployed.
    """
    subject = dict(target)
    if needs_diff(change_request, target):
        before = change_request.pk if change_request.deployed_at else None
        state = find_last_success(change_request.environment_id, before=before)
        subject["follows"] = state.change_request_id if state else None
    digest = canonical_digest(subject)
    if change_request.dry_run.get("target") == digest:
        return DryRun(**change_request.dry_run)
    return DryRun(target=digest)
