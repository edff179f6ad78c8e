"""Add a repository to a project, so that change requests show its commits and pull requests."""

from collections.abc import Sequence

from django.db import transaction
from django.db.models import Q

from audit.recording.record import record
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from catalog.secrets.binding import bind_secret
from common.governance import Safeguard, governed
from common.http.guard import OutboundRequestBlocked, check_url
from common.http.webhook_signing import SECRET_NAME_PATTERN
from integrations.git_providers.actions.request_confirmation import request_missing_confirmation
from integrations.git_providers.audit_events import RepositoryEvent
from integrations.git_providers.branches import (
    DEFAULT_BRANCH,
    clean_branches,
)
from integrations.git_providers.models import Repository
from integrations.git_providers.registry import detect_git_provider, get_git_providers
from integrations.git_providers.secrets import get_api_url, get_token_secret_ref
from releases.changes.reevaluation import mark_for_evaluation
from releases.contents.commits import build_repository_url


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def add_repository(
    project: Project,
    *,
    address: str,
    forge: str = "",
    secret: str = "",
    tickets: str = "",
    gitlab_url: str = "",
    release_branches: Sequence[str] = (),
    by: User,
) -> Repository:
    """Add a repository whose Git provider is queried for future change requests.

    Args:
        project: the project that owns the code.
        address: the repository's web or clone URL.
        forge: the Git provider; detected from the URL if omitted.
        secret: the file in NOTIFICATION_SECRETS_DIR that contains a read token.
        tickets: the URL prefix of tickets in an external tracker.
        gitlab_url: GitLab's own URL, if it is installed under a path.
        release_branches: by default, the default branch and the one chosen in the setup wizard.
        by: a user with ``manage_project``.

    Raises:
        NotPermitted: the user lacks ``manage_project``.
        InvalidInput: a field is invalid.
        AlreadyExists: the project already has this repository.
    """
    require_permission(Permission.MANAGE_PROJECT, by, project)
    pipeline = Project.objects.select_for_update(no_key=True).get(pk=project.pk).pipeline_settings
    url = build_repository_url(address.strip())
    if not url:
        raise InvalidInput.for_field(
            "address", "Enter the repository's URL, such as https://github.com/acme/payments."
        )
    repository = Repository(
        project=project,
        forge=forge or ("gitlab" if gitlab_url else detect_git_provider(url)),
        address=url,
        secret=secret,
        tickets=tickets.strip(),
        gitlab_url=gitlab_url.strip().rstrip("/"),
        release_branches=clean_branches(
            release_branches or [DEFAULT_BRANCH, pipeline.get("branch", DEFAULT_BRANCH)]
        ),
        created_by=by,
    )
    _validate(repository)
    if project.repositories.active().filter(address__iexact=url).exists():
        raise AlreadyExists(f"{url} is already a repository of this project.")
    mark_for_evaluation(Q(project=project))
    repository.save()
    bind_secret(get_token_secret_ref(repository), field="secret", by=by)
    title = get_git_providers()[repository.forge].title
    record(RepositoryEvent.ADDED, subject=repository, by=by, place=str(repository), forge=title)
    request_missing_confirmation(repository)
    return repository


def _validate(repository: Repository) -> None:
    url, forge, root = repository.address, repository.forge, repository.gitlab_url
    providers = get_git_providers()
    if forge and forge not in providers:
        raise InvalidInput.for_field(
            "forge", f"Unknown Git provider. Use one of {', '.join(providers)}."
        )
    if not forge:
        titles = ", ".join(provider.title for provider in providers.values())
        raise InvalidInput.for_field(
            "forge", f"Cannot detect the Git provider of {url}. Select one of {titles}."
        )
    if root and not (forge == "gitlab" and "://" in root and url.startswith(f"{root}/")):
        raise InvalidInput.for_field(
            "gitlab_url",
            "Enter the start of a GitLab repository's URL, such as https://example.com/gitlab.",
        )
    api_url = get_api_url(repository)
    if not api_url:
        raise InvalidInput.for_field(
            "address",
            "This URL does not point to a repository. Include the owner and the repository name.",
        )
    try:
        check_url(api_url)
    except OutboundRequestBlocked as error:
        raise InvalidInput.for_field("address", error.message) from error
    if repository.secret and not SECRET_NAME_PATTERN.fullmatch(repository.secret):
        raise InvalidInput.for_field(
            "secret", "Enter the name of a mounted secret file, not its content or path."
        )
    if repository.tickets and not repository.tickets.startswith(("https://", "http://")):
        raise InvalidInput.for_field(
            "tickets",
            "Enter a ticket URL without the number, such as https://acme.atlassian.net/browse/PAY-.",
        )
