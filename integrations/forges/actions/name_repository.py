"""Add a repository to a project, so that change requests show its commits and pull requests."""

from django.db import transaction

from audit.outgoing import OutgoingRefused, check_url
from audit.record import record
from audit.webhooks import SECRET_NAME
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, require
from catalog.secrets.binding import bind_secret
from integrations.forges.audit_events import ForgeEvent
from integrations.forges.models import Repository
from integrations.forges.registry import forge_at, known_forges
from integrations.forges.secrets import token_ref
from releases.commits import home_of


@transaction.atomic(durable=True)
def name_repository(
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
    require(Permission.MANAGE_PROJECT, by, project)
    Project.objects.select_for_update(no_key=True).get(pk=project.pk)
    url = home_of(address.strip())
    if not url:
        raise InvalidInput.of(
            "address", "Enter the repository's URL, such as https://github.com/acme/payments."
        )
    _check(url, forge, secret, tickets)
    if project.repositories.standing().filter(address__iexact=url).exists():
        raise AlreadyExists(f"{url} is already a repository of this project.")
    repository = Repository.objects.create(
        project=project,
        forge=forge or forge_at(url),
        address=url,
        secret=secret,
        tickets=tickets.strip(),
        created_by=by,
    )
    bind_secret(token_ref(repository), field="secret", by=by)
    title = known_forges()[repository.forge].title
    record(ForgeEvent.NAMED, subject=repository, by=by, place=str(repository), forge=title)
    return repository


def _check(url: str, forge: str, secret: str, tickets: str) -> None:
    providers = known_forges()
    if forge and forge not in providers:
        raise InvalidInput.of("forge", f"Unknown Git provider. Use one of {', '.join(providers)}.")
    if not forge and not forge_at(url):
        titles = ", ".join(provider.title for provider in providers.values())
        raise InvalidInput.of(
            "forge", f"Cannot detect the Git provider of {url}. Select one of {titles}."
        )
    api_url = providers[forge or forge_at(url)].home(url)
    if not api_url:
        raise InvalidInput.of(
            "address",
            "This URL does not point to a repository. Include the owner and the repository name.",
        )
    try:
        check_url(api_url)
    except OutgoingRefused as error:
        raise InvalidInput.of("address", error.sentence) from error
    if secret and not SECRET_NAME.fullmatch(secret):
        raise InvalidInput.of(
            "secret", "Enter the name of a mounted secret file, not its content or path."
        )
    if tickets and not tickets.strip().startswith(("https://", "http://")):
        raise InvalidInput.of(
            "tickets",
            "Enter a ticket URL without the number, such as https://acme.atlassian.net/browse/PAY-.",
        )
