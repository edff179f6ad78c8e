"""Remove a repository from a project."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import NotFound
from catalog.models import User
from catalog.permissions import Permission, require
from integrations.forges.audit_events import ForgeEvent
from integrations.forges.models import Repository


@transaction.atomic(durable=True)
def forget_repository(pk: int, *, by: User) -> None:
    """Stop querying the Git provider for this repository.

    Raises:
        NotFound: the repository does not exist or is not visible to the user.
        NotPermitted: the user lacks ``manage_project``.
    """
    visible = Repository.objects.visible_to(by).standing().filter(pk=pk)
    rows = Repository.objects.select_for_update(of=("self",), no_key=True)
    repository = rows.select_related("project").filter(pk__in=visible).first()
    if repository is None:
        raise NotFound("The repository does not exist, or you do not have permission to view it.")
    require(Permission.MANAGE_PROJECT, by, repository.project)
    repository.ended_at = timezone.now()
    repository.save(update_fields=["ended_at"])
    record(ForgeEvent.FORGOTTEN, subject=repository, by=by, place=str(repository))
