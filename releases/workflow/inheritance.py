"""Carry a request's ticket and start time over to the request that supersedes it.

This happens at submission, although a newer release supersedes only once it is deployed: both fields are
in the approval statement, and a request without approval rules would start at once.
"""

from collections.abc import Sequence

from django.utils import timezone

from releases.history.superseding import will_be_superseded
from releases.models import ChangeKind, ChangeRequest
from releases.policy.document import Policy
from releases.states import REEVALUATED_STATES
from releases.workflow.replaced_requests import (
    find_outdated_additions,
    find_rebuilt_requests,
    may_replace,
)


def inherit_ticket_and_start(
    request: ChangeRequest, active: Sequence[ChangeRequest], policy: Policy | None
) -> list[int]:
    """Fill the empty fields of an unsaved request. Return the numbers of the requests that they came from.

    Args:
        active: the result of ``load_active_requests``.
    """
    if request.kind == ChangeKind.ROLLBACK or request.imported is not None:
        return []
    tickets = {row: row.ticket for row in active if row.ticket and not request.ticket}
    may_wait = request.kind == ChangeKind.PROMOTION and not request.not_before
    starts = {
        row: row.not_before
        for row in active
        if may_wait and row.not_before and row.not_before > timezone.now()
    }
    sources = set()
    if source := _find_predecessor(request, sorted(tickets, key=lambda row: row.pk), policy):
        request.ticket = source.ticket
        sources.add(source.pk)
    if source := _find_predecessor(request, sorted(starts, key=starts.__getitem__), policy):
        request.not_before = source.not_before
        sources.add(source.pk)
    return sorted(sources)


def _find_predecessor(
    request: ChangeRequest, candidates: Sequence[ChangeRequest], policy: Policy | None
) -> ChangeRequest | None:
    """Return the last candidate that the request supersedes, now or when it is deployed."""
    if not (waiting := [row for row in candidates if row.state in REEVALUATED_STATES]):
        return None
    replaced = {*find_rebuilt_requests(request), *find_outdated_additions(request)}
    by_policy = bool(policy and policy.newer_supersedes)
    for row in reversed(waiting):
        is_replaced = row in replaced and may_replace(request, row)
        if is_replaced or will_be_superseded(row, request.release_id, by_policy=by_policy):
            return row
    return None
