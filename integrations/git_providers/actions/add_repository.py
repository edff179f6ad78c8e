"""Add a repository to a project, so that change requests show its commits and pull requests."""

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
from integrations.git_providers.models import Repository
from integrations.git_providers.registry import detect_git_provider, get_git_providers
from integrations.git_providers.secrets import get_token_secret_ref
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
    by: User,
) -> Repository:
    """Add a repository whose Git provider is queried for future change requests.

    Args:
        project: the project that owns the code.
        address: the repository's web or clone URL.
        forge: the Git provider; detected from the URL if omitted.
        secret: the file in NOTIFICATION_SECRETS_DIR that contains a read token.
        tickets: the URL prefix of tickets in an external tracker.
        by: a user with ``manage_project``.

    Raises:
        NotPermitted: the user lacks ``manage_project``.
        InvalidInput: a field is invalid.
        AlreadyExists: the project already has this repository.
    """
    require_permission(Permission.MANAGE_PROJECT, by, project)
    Project.objects.select_for_update(no_key=True).get(pk=project.pk)
    url = build_repository_url(address.strip())
    if not url:
        raise InvalidInput.for_field(
            "address", "Enter the repository's URL, such as https://github.com/acme/payments."
        )
    _validate(url, forge, secret, tickets)
    if project.repositories.active().filter(address__iexact=url).exists():
        raise AlreadyExists(f"{url} is already a repository of this project.")
    mark_for_evaluation(Q(project=project, code_review__isnull=False))
    repository = Repository.objects.create(
        project=project,
        forge=forge or detect_git_provider(url),
        address=url,
        secret=secret,
        tickets=tickets.strip(),
        created_by=by,
    )
    bind_secret(get_token_secret_ref(repository), field="secret", by=by)
    title = get_git_providers()[repository.forge].title
    record(RepositoryEvent.ADDED, subject=repository, by=by, place=str(repository), forge=title)
    request_missing_confirmation(repository)
    return repository


def _validate(url: str, forge: str, secret: str, tickets: str) -> None:
    providers = get_git_providers()
    if forge and forge not in providers:
        raise InvalidInput.for_field(
            "forge", f"Unknown Git provider. Use one of {', '.join(providers)}."
        )
    if not forge and not detect_git_provider(url):
        titles = ", ".join(provider.title for provider in providers.values())
        raise InvalidInput.for_field(
            "forge", f"Cannot detect the Git provider of {url}. Select one of {titles}."
        )
    api_url = providers[forge or detect_git_provider(url)].get_api_url(url)
    if not api_url:
        raise InvalidInput.for_field(
            "address",
            "This URL does not point to a repository. Include the owner and the repository name.",
        )
    try:
        check_url(api_url)
    except OutboundRequestBlocked as error:
        raise InvalidInput.for_field("address", error.message) from error
    if secret and not SECRET_NAME_PATTERN.fullmatch(secret):
        raise InvalidInput.for_field(
            "secret", "Enter the name of a mounted secret file, not its content or path."
        )
    if tickets and not tickets.strip().startswith(("https://", "http://")):
        raise InvalidInput.for_field(
            "tickets",
            "Enter a ticket URL without the number, such as https://acme.atlassian.net/browse/PAY-.",
        )
