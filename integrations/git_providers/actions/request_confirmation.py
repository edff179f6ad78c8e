"""Ask a second person to confirm a repository as a source of code reviews."""

from django.db import transaction

from catalog.permissions import Permission
from catalog.protection.confirmations import CONFIRM_SOURCE_ACTION, request_confirmation
from common.governance import Safeguard, governed
from common.secret_names import mask_name
from integrations.git_providers.branches import (
    format_branches,
)
from integrations.git_providers.models import Repository
from integrations.git_providers.registry import get_git_providers


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic
def request_missing_confirmation(repository: Repository) -> None:
    """Ask once, in the name of the user who added it. Does nothing in a project without protection."""
    rows = Repository.objects.active().filter(pk=repository.pk, confirmation=None)
    if repository.confirmation_id or not rows.select_for_update(no_key=True):
        return
    for pk in request_confirmation(
        summary=f"Confirm a repository of {repository.project.slug} as a source of authors and code reviews",
        details={
            "repository": repository.address,
            "Git provider": get_git_providers()[repository.forge].title,
            "release branches": format_branches(repository.explicit_branches or ["all"]),
            **({"GitLab URL": repository.gitlab_url} if repository.gitlab_url else {}),
            "token": mask_name(repository.secret) or None,
        },
        permission=Permission.MANAGE_PROJECT,
        project=repository.project,
        environments=repository.project.environments.protected(),
        action=CONFIRM_SOURCE_ACTION,
        by=repository.created_by,
    ):
        repository.confirmation_id = pk
        rows.update(confirmation=pk)
