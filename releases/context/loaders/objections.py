"""The unresolved requests for changes to the commits that a change includes."""

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, NamedTuple

from django.db.models import QuerySet

from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query
from releases.contents.request_commits import find_requests_with_commits, get_added_commits
from releases.context.loaders.refusals import find_incoming_commits
from releases.models import ApprovalDecision, ChangeKind, ChangeRequest, Comment, CommentKind

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class Objection(NamedTuple):
    """A comment on another request, and a commit of that request that the change includes."""

    comment: Comment
    commit: str


def find_disputable_commits(context: "ChangeContext") -> set[str]:
    return find_incoming_commits(context) | {row["id"] for row in context.values_history.commits}


def load_objections(context: "ChangeContext") -> list[Objection]:
    """Return those whose commit was not deployed with approval since."""
    commits = find_disputable_commits(context)
    if not (commits and context.past.disputes.has_objections):
        return []
    number = context.change_request.pk
    comments = _load_comments(context.environment.pk, sorted(commits))
    if not (comments := [row for row in comments if row.change_request_id != number]):
        return []
    approved = _load_approved_requests(context, commits)
    built = _load_built_commits(context, [*approved, *(row.change_request for row in comments)])
    objections = []
    for comment in comments:
        request = comment.change_request
        settled = {
            commit
            for row in approved
            if row.deployed_at and row.deployed_at > comment.written_at
            for commit in (*built[row.pk], *get_added_commits(row))
        }
        # The comment may be about any commit of its request, unless that commit had a request already.
        is_older = bool(number) and number < request.pk and bool(built[request.pk])
        disputed = [*built[request.pk], *(() if is_older else get_added_commits(request))]
        if commit := next((pk for pk in disputed if pk in commits and pk not in settled), ""):
            objections.append(Objection(comment, commit))
    return objections


def _load_approved_requests(
    context: "ChangeContext", commits: Collection[str]
) -> list[ChangeRequest]:
    requests = ChangeRequest.objects.fully_deployed().filter(
        find_requests_with_commits(sorted(commits)),
        environment=context.environment,
        approvals__decision=ApprovalDecision.APPROVED,
        approvals__voided_at=None,
    )
    return list(requests.exclude(kind=ChangeKind.ROLLBACK))


def _load_built_commits(
    context: "ChangeContext", requests: Sequence[ChangeRequest]
) -> dict[int, list[str]]:
    """Return the commits of the versions that each request changes, by its number."""
    built: dict[int, list[str]] = {row.pk: [] for row in requests}
    versions = ArtifactVersion.objects.filter(releases__change_requests__in=built)
    for row in context.past.requests.of(versions.select_related("artifact")):
        if row.version and row.number in built and not row.was_running():
            built[row.number].append(row.version.commit)
    return built


@compiled_query("written_by", "change_request")
def _load_comments(environment_id: int, commits: list[str]) -> QuerySet[Comment]:
    return select_objections(environment_id, commits)


def select_objections(environment_id: int, commits: list[str]) -> QuerySet[Comment]:
    requests = ChangeRequest.objects.filter(
        find_requests_with_commits(commits), environment=environment_id
    )
    return Comment.objects.filter(
        kind=CommentKind.CHANGES_ASKED, settled_at=None, change_request__in=requests.values("pk")
    )
