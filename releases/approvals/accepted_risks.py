"""The serious risks that an approval covers, as stored in ``Approval.accepted_risks``."""

from collections.abc import Collection, Sequence
from datetime import datetime
from typing import TypedDict

from releases.models import Approval
from releases.reasons.findings import RiskFinding, get_ids


class RiskAcceptance(TypedDict):
    """One decision: the approval itself, or a later acceptance by the same person."""

    at: str
    findings: list[str]
    was_shown: bool
    """False if the client named no risks, or an earlier version recorded the approval."""
    missed: list[str]
    """The findings that were known, but that the client did not name."""


def build_acceptance(
    known: Sequence[RiskFinding], shown: Collection[str] | None, at: datetime
) -> RiskAcceptance:
    """A finding cannot be accepted in advance, so unknown IDs are dropped."""
    ids = get_ids(known)
    accepted = ids if shown is None else ids.intersection(shown)
    return {
        "at": at.isoformat(),
        "findings": sorted(accepted),
        "was_shown": shown is not None,
        "missed": sorted(ids - accepted),
    }


def get_acceptances(approval: Approval, known: Sequence[RiskFinding]) -> list[RiskAcceptance]:
    """An approval from 0.6.0 or earlier covers the findings that had arisen when it was given."""
    if approval.accepted_risks is not None:
        return list(approval.accepted_risks)
    earlier = [row for row in known if row.since is None or row.since <= approval.given_at]
    return [build_acceptance(earlier, None, approval.given_at)] if earlier else []
