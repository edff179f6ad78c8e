"""The pull requests of a change, as a worker has stored them, and the accounts of their people."""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from django.db.models import QuerySet

from catalog.artifacts.author_accounts import IdentityKey, find_accounts, get_identity_keys
from catalog.models import (
    ArtifactVersion,
    Environment,
    EnvironmentUserObjectPermission,
    Project,
    User,
)
from catalog.models.artifact import REPORTED_BY_CI
from catalog.permissions import Permission
from common.db.compiled_query import compiled_values
from releases.contents.author_credits import AuthorCredit
from releases.contents.code_reviews import REVIEWED_RANGES, Merge, ReviewedRange, ReviewProblem
from releases.contents.version_changes import VersionChange

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class ReviewAccounts(NamedTuple):
    """The users behind the authors and reviewers of some merges."""

    users: Mapping[IdentityKey, User]
    approvers: set[int] | None
    """In a protected environment, the IDs of the users who may approve there."""


class CodeReviews(NamedTuple):
    """The input of the code review gate."""

    ranges: Sequence[tuple[VersionChange, ReviewedRange]]
    accounts: ReviewAccounts


def load_code_reviews(context: "ChangeContext") -> CodeReviews:
    """A new commit with the deployed digest is checked too, because the next change starts from it."""
    gates = [gate for gate in context.gates.definitions if gate.code_review]
    covered = {
        item.artifact_version_id
        for item, data in context.gates.items
        if any(gate.applies_to.includes(data) for gate in gates)
    }
    steps = [
        step
        for step in (() if context.restored else context.steps)
        if step.to.pk in covered
        if step.changes_content or any(row.version.commit != step.to.commit for row in step.present)
    ]
    ranges = list(_load_ranges(context.project, steps)) if steps else []
    merges = [merge for _, source in ranges for merge in source.merges]
    return CodeReviews(
        ranges, load_review_accounts(context.environment, merges, context.history.credits)
    )


def load_review_accounts(
    environment: Environment, merges: Sequence[Merge], credited: Sequence[AuthorCredit]
) -> ReviewAccounts:
    """Run at most three queries."""
    people = [
        row for merge in merges for row in (*get_merge_authors(merge, credited), *merge.reviews)
    ]
    users = find_accounts({key for row in people for key in get_identity_keys(row)})
    if not (environment.protected and people):
        return ReviewAccounts(users, None)
    # One person can create an account, but granting it this permission takes two.
    grants = EnvironmentUserObjectPermission.objects.with_permission(
        Permission.APPROVE_CHANGE.codename
    ).filter(content_object_id=environment.pk)
    return ReviewAccounts(users, set(grants.values_list("user", flat=True)))


def get_merge_authors(merge: Merge, credited: Sequence[AuthorCredit]) -> list[Mapping[str, str]]:
    """The person behind an agent's commit may have been named in Gatehouse only."""
    named = (
        credit.author
        for credit in (credited if merge.has_agent_commit else ())
        if isinstance(credit.author, Mapping)
        and (not credit.commits or set(credit.commits) & set(merge.commits))
    )
    return [*merge.authors, *named]


def _load_ranges(
    project: Project, steps: Sequence[VersionChange]
) -> Iterator[tuple[VersionChange, ReviewedRange]]:
    ids = [pk for step in steps for pk in (step.to.pk, step.deployed_id) if pk]
    from_ci = {pk for (pk,) in _load_reported_by_ci(ids)}
    pairs = [
        (
            step.to,
            step.present[0].version
            if len(step.present) == 1 and step.deployed_id in from_ci
            else None,
        )
        for step in steps
    ]
    for step, stored in zip(steps, REVIEWED_RANGES.load()(project, pairs), strict=True):
        yield step, stored if step.to.pk in from_ci else ReviewedRange(ReviewProblem.CLAIMED)


@compiled_values
def _load_reported_by_ci(ids: list[int]) -> QuerySet[ArtifactVersion, Any]:
    return ArtifactVersion.objects.filter(REPORTED_BY_CI, pk__in=ids).order_by().values_list("pk")
