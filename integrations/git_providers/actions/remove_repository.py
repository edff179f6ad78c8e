"""Remove a repository from a project."""

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from catalog.permissions import Permission
from catalog.protection.confirmations import cancel_confirmations
from catalog.protection.review import require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from integrations.git_providers.audit_events import RepositoryEvent
from integrations.git_providers.locking import lock_repository
from releases.changes.reevaluation import mark_for_evaluation


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("remove_repository")
def remove_repository(pk: int, *, by: User) -> None:
    """Stop querying the Git provider for this repository.

    Raises:
        NotFound: the repository does not exist or is not visible to the user.
        NotPermitted: the user lacks ``manage_project``.
        ApprovalRequired: it shows the authors of changes to a protected environment.
    """
    repository = lock_repository(pk, by)
    protected = list(repository.project.environments.protected())
    if protected and repository.looked_at:
        require_second_approver(
            summary=f"Remove a repository of {repository.project.slug}, and stop reading its pushes",
            before={"repository": str(repository)},
            after={},
            permission=Permission.MANAGE_PROJECT,
            project=repository.project,
            environments=protected,
        )
    repository.ended_at = timezone.now()
    repository.save(update_fields=["ended_at"])
    mark_for_evaluation(Q(project=repository.project_id))
    cancel_confirmations(filter(None, [repository.confirmation_id]))
    record(RepositoryEvent.REMOVED, subject=repository, by=by, place=str(repository))
