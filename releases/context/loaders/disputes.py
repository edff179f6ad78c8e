"""Check in one query whether a change or its commits have comments, objections or rejections."""

from typing import TYPE_CHECKING, Any, NamedTuple

from django.db.models import Exists, QuerySet

from catalog.models import Environment
from common.db.compiled_query import compiled_values
from releases.context.loaders.objections import find_disputable_commits, select_objections
from releases.context.loaders.refusals import select_refused_requests
from releases.models import Comment, CommentKind

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class Disputes(NamedTuple):
    has_open_comments: bool
    has_objections: bool
    has_refused_requests: bool


def load_disputes(context: "ChangeContext") -> Disputes:
    commits = sorted(find_disputable_commits(context))
    [row] = _load(context.environment.pk, context.change_request.pk, commits)
    return Disputes(*row)


def select_open_comments(number: int) -> QuerySet[Comment]:
    comments = Comment.objects.filter(change_request=number, settled_at=None)
    return comments.exclude(kind=CommentKind.COMMENT)


@compiled_values
def _load(environment_id: int, number: int, commits: list[str]) -> QuerySet[Any, Any]:
    return (
        Environment.objects.filter(pk=environment_id)
        .order_by()
        .values_list(
            Exists(select_open_comments(number)),
            Exists(select_objections(environment_id, commits)),
            Exists(select_refused_requests(environment_id, commits)),
        )
    )
