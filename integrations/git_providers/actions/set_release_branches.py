"""Set the branches whose code reviews count."""

from collections.abc import Sequence

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from catalog.permissions import Permission
from catalog.protection.review import require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from integrations.git_providers.audit_events import RepositoryEvent
from integrations.git_providers.branches import (
    clean_branches,
    format_branches,
    matches_branch,
)
from integrations.git_providers.locking import lock_repository
from integrations.git_providers.models import RETRY_INTERVAL, Repository, ReviewLookup
from releases.changes.reevaluation import mark_for_evaluation
from releases.contents.code_reviews import ReviewProblem


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("set_release_branches")
def set_release_branches(pk: int, *, release_branches: Sequence[str], by: User) -> Repository:
    """Replace the list. It also applies to the merges that were already read.

    Raises:
        NotFound: the repository does not exist or is not visible to the user.
        NotPermitted: the user lacks ``manage_project``.
        InvalidInput: the list is empty, or a name is invalid.
        ApprovalRequired: it adds a branch in a project with a protected environment.
    """
    repository = lock_repository(pk, by)
    names = clean_branches(release_branches)
    before, after = repository.explicit_branches, repository.resolve_branches(names)
    if before == after:
        return repository
    is_wider = before and not all(matches_branch(name, before) for name in after)
    if is_wider and (protected := list(repository.project.environments.protected())):
        require_second_approver(
            summary=f"Accept code reviews from more branches of a repository of {repository.project.slug}",
            before={str(repository): format_branches(repository.branches)},
            after={str(repository): format_branches(after)},
            permission=Permission.MANAGE_PROJECT,
            project=repository.project,
            environments=protected,
        )
    repository.release_branches = after
    repository.save(update_fields=["release_branches"])
    # Pushers and commits were looked up on the old branches only.
    due = {"is_final": False, "read_at": timezone.now() - RETRY_INTERVAL}
    pushes = repository.merges.filter(data__problem=ReviewProblem.DIRECT_PUSH)
    pushes.filter(Q(details={}) | Q(details__pushed_by="")).update(**due)
    ReviewLookup.objects.filter(repository=repository).update(**due)
    mark_for_evaluation(Q(project=repository.project_id, code_review__isnull=False))
    record(
        RepositoryEvent.RELEASE_BRANCHES_SET,
        subject=repository,
        by=by,
        repository=str(repository),
        branches=format_branches(after),
    )
    return repository
