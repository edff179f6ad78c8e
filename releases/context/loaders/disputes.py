"""Check in one query whether a change or its commits have comments, objections or rejections."""

from typing import TYPE_CHECKING, Any, NamedTuple

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, Q, QuerySet

from catalog.models import Environment
from common.db.compiled_query import compiled_values
from releases.context.loaders.objections import find_disputable_commits, select_objections
from releases.context.loaders.other_environments import list_incoming_versions
from releases.context.loaders.refusals import list_script_commits, select_refused_requests
from releases.history.rollbacks_elsewhere import find_undone_requests, select_disputed_requests
from releases.models import Comment, CommentKind

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class Disputes(NamedTuple):
    has_open_comments: bool
    has_objections: bool
    has_refused_requests: bool
    other_environment_ids: list[int]
    """The other production environments in which the content may have been rolled back."""


def load_disputes(context: "ChangeContext") -> Disputes:
    commits = sorted(find_disputable_commits(context))
    incoming = list_incoming_versions(context)
    [row] = _load(
        environment_id=context.environment.pk,
        project_id=context.project.pk,
        number=context.change_request.pk,
        commits=commits,
        with_scripts=sorted({*commits, *list_script_commits(context)}),
        digests=[version.digest for version in incoming],
        built=[version.commit for version in incoming if version.commit],
        included=commits if incoming else [],
    )
    return Disputes(*row)


def select_open_comments(number: int) -> QuerySet[Comment]:
    comments = Comment.objects.filter(change_request=number, settled_at=None)
    return comments.exclude(kind=CommentKind.COMMENT)


@compiled_values
def _load(
    *,
    environment_id: int,
    project_id: int,
    number: int,
    commits: list[str],
    with_scripts: list[str],
    digests: list[str],
    built: list[str],
    included: list[str],
) -> QuerySet[Any, Any]:
    elsewhere = select_disputed_requests(project_id, environment_id).filter(
        Q(release__artifact_versions__digest__in=digests)
        | Q(release__artifact_versions__commit__in=built)
        | find_undone_requests(included)
    )
    return (
        Environment.objects.filter(pk=environment_id)
        .order_by()
        .values_list(
            Exists(select_open_comments(number)),
            Exists(select_objections(environment_id, commits)),
            Exists(select_refused_requests(environment_id, with_scripts)),
            ArraySubquery(elsewhere.order_by().values("environment")),
        )
    )
