"""The commits of a change that neither CI nor a Git provider has listed."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def find_history_gaps(context: "ChangeContext") -> Iterator[str]:
    """Yield a message for each. They count only in a protected environment that has approval rules."""
    policy = context.effective.policy
    if not (context.environment.protected and policy and policy.has_approval_rules):
        return
    if context.change_request.imported or context.people.has_earlier_rules:
        return
    for row in context.further_commits:
        if row.gap and row.part not in context.people.provider.read_parts:
            yield row.gap
    if context.restored:
        return
    for start in (*context.history.claimed_starts, *context.history.unlisted_starts):
        commit = start.node.base or start.node.start
        yield f"{start.version} skips the commits up to {commit[:8]}, which no approver has seen"
