"""Remove a repository from a project."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import NotFound
from catalog.models import User
from catalog.permissions import Permission, require_permission
from catalog.protection.confirmations import cancel_confirmations
from common.governance import Safeguard, governed
from integrations.git_providers.audit_events import RepositoryEvent
from integrations.git_providers.models import Repository
from releases.changes.reevaluation import mark_for_evaluation


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def remove_repository(pk: int, *, by: User) -> None:
    """Stop querying the Git provider for this repository.

    Raises:
        NotFound: the repository does not exist or is not visible to the user.
        NotPermitted: the user lacks ``manage_project``.
    """
    visible = Repository.objects.visible_to(by).active().filter(pk=pk)
    rows = Repository.objects.select_for_update(of=("self",), no_key=True)
    repository = rows.select_related("project").filter(pk__in=visible).first()
    if repository is None:
        raise NotFound("The repository does not exist, or you do not have permission to view it.")
    require_permission(Permission.MANAGE_PROJECT, by, repository.project)
    repository.ended_at = timezone.now()
    repository.save(update_fields=["ended_at"])
    mark_for_evaluation(Q(project=repository.project_id, code_review__isnull=False))
    cancel_confirmations(filter(None, [repository.confirmation_id]))
    record(RepositoryEvent.REMOVED, subject=repository, by=by, place=str(repository))
