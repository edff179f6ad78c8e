"""The parts of a change whose author no commit names."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.models import ChangeKind

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def find_author_gaps(context: "ChangeContext") -> Iterator[str]:
    """Yield a message for each."""
    if not counts_author_gaps(context):
        return
    for record in context.models.unvouched:
        yield (
            f"{record} has no voucher from a person or from a job with known authors, and a name "
            "in its registry proves nothing"
        )
    if gap := context.values_history.gap:
        yield gap
    for version in context.history.contradicted:
        yield (
            f"{version} names commit {version.commit[:8]}, but its CI job ran for "
            f"{version.token_commit[:8]}"
        )
    if _needs_decider(context) and _removes_commits(context):
        kind = "promotion" if context.kind == ChangeKind.PROMOTION else "emergency change"
        yield f"this {kind} removes deployed commits, and no commit shows who decided that"


def _needs_decider(context: "ChangeContext") -> bool:
    """In an emergency, a person's request is that decision."""
    if context.kind != ChangeKind.EMERGENCY:
        return context.kind == ChangeKind.PROMOTION
    return not (context.change_request.requested_by.is_person or context.people.has_earlier_rules)


def counts_author_gaps(context: "ChangeContext") -> bool:
    """They count only in a protected environment that has approval rules."""
    if not context.environment.protected or context.restored or context.change_request.imported:
        return False
    return bool(context.effective.policy and context.effective.policy.approvals)


def _removes_commits(context: "ChangeContext") -> bool:
    """A downgrade always does. Comparisons are not read, because one person can connect a repository."""
    pairs = [
        (step, row)
        for step in context.steps
        for row in step.present
        if step.to.artifact.kind not in NON_CUMULATIVE_KINDS
        and row.version.commit not in {"", step.to.commit}
        and (step.to.pk, row.version.pk) not in step.order.descents
    ]
    is_downgrade = any(step.is_downgrade_from(row) for step, row in pairs)
    return is_downgrade or bool(pairs and context.reported_commits.taken_back)
