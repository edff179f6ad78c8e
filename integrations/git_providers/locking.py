"""Lock a repository for a change."""

from catalog.errors import NotFound
from catalog.models import User
from catalog.permissions import Permission, require_permission
from integrations.git_providers.models import Repository


def lock_repository(pk: int, by: User) -> Repository:
    """Raise NotFound if the user cannot see it, and NotPermitted without ``manage_project``."""
    visible = Repository.objects.visible_to(by).active().filter(pk=pk)
    rows = Repository.objects.select_for_update(of=("self",), no_key=True)
    repository = rows.select_related("project").filter(pk__in=visible).first()
    if repository is None:
        raise NotFound("The repository does not exist, or you do not have permission to view it.")
    require_permission(Permission.MANAGE_PROJECT, by, repository.project)
    return repository
