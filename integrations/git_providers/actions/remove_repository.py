"""Remove a repository from a project."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from catalog.protection.confirmations import cancel_confirmations
from common.governance import Safeguard, governed
from integrations.git_providers.audit_events import RepositoryEvent
from integrations.git_providers.locking import lock_repository
from releases.changes.reevaluation import mark_for_evaluation


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def remove_repository(pk: int, *, by: User) -> None:
    """Stop querying the Git provider for this repository.

    Raises:
        NotFound: the repository does not exist or is not visible to the user.
        NotPermitted: the user lacks ``manage_project``.
    """
    repository = lock_repository(pk, by)
    repository.ended_at = timezone.now()
    repository.save(update_fields=["ended_at"])
    mark_for_evaluation(Q(project=repository.project_id, code_review__isnull=False))
    cancel_confirmations(filter(None, [repository.confirmation_id]))
    record(RepositoryEvent.REMOVED, subject=repository, by=by, place=str(repository))
