"""Open conditions, questions and requests for changes."""

from collections.abc import Iterator

from releases.context.change import ChangeContext
from releases.models import Comment, CommentKind
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding


def find_unmet_conditions(context: ChangeContext) -> Iterator[Reason]:
    if conditions := context.open_conditions:
        overdue = sum(row.state == "overdue" for row in conditions)
        template = "{count} open condition{count:plural}" + (
            ", {overdue} overdue." if overdue else "."
        )
        risk = Risk.OPEN_CONDITION(template, count=len(conditions), overdue=overdue)
        yield risk.with_link("#conditions", "View conditions")


def find_open_comments(context: ChangeContext) -> Iterator[Reason]:
    unresolved = context.open_comments
    if questions := [row for row in unresolved if row.kind == CommentKind.QUESTION]:
        risk = Risk.OPEN_QUESTION("{count} open question{count:plural}.", count=len(questions))
        yield risk.with_link(f"#comment-{questions[0].pk}", "View discussion")
    if requests := [row for row in unresolved if row.kind == CommentKind.CHANGES_ASKED]:
        users = sorted((row.written_by for row in requests), key=lambda user: user.display_name)
        names = {user.pk: user.display_name for user in users}
        risk = Risk.OPEN_OBJECTION("{users} requested changes.").with_users(names)
        risk = risk.with_link(f"#comment-{requests[0].pk}", "View discussion")
        yield risk.serious(map(identify_objection, requests))


def identify_objection(comment: Comment) -> RiskFinding:
    label = f"a request for changes in CR-{comment.change_request_id}"
    return RiskFinding.of(Risk.OPEN_OBJECTION, comment.pk, label=label, since=comment.written_at)
