"""Notices about a change request's schedule. They are no risks of the change itself."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Final

from releases.context.change import ChangeContext
from releases.models import InProgressAction
from releases.policy.document import Policy
from releases.reasons import Notice, Reason
from releases.rules.approvals.counting import ApprovalCount
from releases.rules.approvals.explanations import suggest_other_requester

FREEZE_WARNING_PERIOD: Final = timedelta(days=3)
"""How far ahead to warn about an upcoming freeze."""

ABSENCE_WARNING_PERIOD = timedelta(days=14)
"""How far ahead to warn that absences will leave too few approvers."""

AUTO_ROLLBACK_NOTICE: Final = (
    "If this change fails verification after deployment to a cluster, Gatehouse "
    "restores the previous state and submits a rollback request for the previous release."
)


def find_notices(
    context: ChangeContext, policy: Policy | None, count: ApprovalCount
) -> Iterator[Reason]:
    """Yield the notices, most important first."""
    yield from _find_absent_approvers(context.at, count)
    if policy and policy.rolls_back_automatically:
        yield Notice.AUTO_ROLLBACK(AUTO_ROLLBACK_NOTICE)
    starts_at, expires_at = context.earliest_start, context.change_request.expires_at
    if starts_at and expires_at and starts_at >= expires_at:
        yield Notice.REQUEST_EXPIRES(
            "This request expires on {time}, before it can start.", time=_format(expires_at)
        ).with_advice()
    if starts_at and policy and policy.approvals and (hours := policy.approval_ttl_hours):
        valid_from = starts_at - timedelta(hours=hours)
        if min([context.at, *(approval.given_at for approval in count.valid)]) <= valid_from:
            yield Notice.APPROVALS_EXPIRE(
                "Approvals are valid for {hours} hours, and this change cannot start before {start}. "
                "Approvals given before {time} must be renewed.",
                hours=hours,
                start=_format(starts_at),
                time=_format(valid_from),
            )
    yield from _find_upcoming_freeze(context)


def _find_absent_approvers(at: datetime, count: ApprovalCount) -> Iterator[Reason]:
    approvers, review = count.approvers, count.review
    if approvers is None or review.quorum.met or not review.check_feasibility():
        return
    starts = (start for spans in approvers.away.values() for start, _ in spans)
    for time in sorted({max(start, at) for start in starts if start < at + ABSENCE_WARNING_PERIOD}):
        absent = {pk for pk in approvers.away if approvers.away_until(pk, time)} - review.reviewers
        if not (feasibility := review.check_feasibility(absent)):
            action = "Assign" if time == at else "Approve before then, or assign"
            advice = f"{action} a delegate whose own approval is not needed. "
            reason = Notice.ABSENT_APPROVERS(
                "Too many approvers are absent {when}: {users}. Without them: {problem}",
                when="now" if time == at else f"from {_format(time)}",
                problem=feasibility.message,
            ).with_advice((advice + suggest_other_requester(review, absent)).strip())
            yield reason.with_users(
                {pk: approvers.people[pk].display_name for pk in sorted(absent)}
            )
            return


def _find_upcoming_freeze(context: ChangeContext) -> Iterator[Reason]:
    soon = context.at + FREEZE_WARNING_PERIOD
    for freeze, span in context.start.calendar.get_upcoming_freezes(context.at, soon)[:1]:
        yield Notice.UPCOMING_FREEZE(
            "The freeze {name} starts on {time}. A deployment that has not started by then must wait; one in "
            "progress {result}.",
            name=freeze.name,
            time=_format(span.starts),
            result="continues" if freeze.under_way == InProgressAction.FINISH else "is rolled back",
        )


def _format(time: datetime) -> str:
    return f"{time:%Y-%m-%d %H:%M} UTC"
