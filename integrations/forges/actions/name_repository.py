"""Name a repository of a project, so that its forge is asked what a change brings."""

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
    """Let its forge be asked, from the next change request on.

    Args:
        project: whose code lies there.
        address: of its page, or the one that it is cloned from.
        forge: of those that are known; recognised by the address when it is left out.
        secret: file in NOTIFICATION_SECRETS_DIR with a token that may read it.
        tickets: what the address of a ticket in another system begins with, up to its number.
        by: somebody with ``manage_project``.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a field does not fit.
        AlreadyExists: the project names it already.
    """
    require(Permission.MANAGE_PROJECT, by, project)
    Project.objects.select_for_update(no_key=True).get(pk=project.pk)
    home = home_of(address.strip())
    if not home:
        raise InvalidInput.of(
            "address", "Give the address of its page, such as https://github.com/acme/payments."
        )
    _check(home, forge, secret, tickets)
    if project.repositories.standing().filter(address__iexact=home).exists():
        raise AlreadyExists(f"The project names {home} already.")
    made = Repository.objects.create(
        project=project,
        forge=forge or forge_at(home),
        address=home,
        secret=secret,
        tickets=tickets.strip(),
        created_by=by,
    )
    bind_secret(token_ref(made), field="secret", by=by)
    title = known_forges()[made.forge].title
    record(ForgeEvent.NAMED, subject=made, by=by, place=str(made), forge=title)
    return made


def _check(home: str, forge: str, secret: str, tickets: str) -> None:
    known = known_forges()
    if forge and forge not in known:
        raise InvalidInput.of("forge", f"Use one of {', '.join(known)}.")
    if not forge and not forge_at(home):
        titles = ", ".join(each.title for each in known.values())
        raise InvalidInput.of("forge", f"Say what answers at {home}: {titles}.")
    where = known[forge or forge_at(home)].home(home)
    if not where:
        raise InvalidInput.of("address", "This is a forge's address, but no repository's.")
    try:
        check_url(where)
    except OutgoingRefused as error:
        raise InvalidInput.of("address", error.sentence) from error
    if secret and not SECRET_NAME.fullmatch(secret):
        raise InvalidInput.of(
            "secret", "Give the name of a file that the operator mounts, not its content or path."
        )
    if tickets and not tickets.strip().startswith(("https://", "http://")):
        raise InvalidInput.of(
            "tickets",
            "Give a ticket's address up to its number, such as https://acme.atlassian.net/browse/PAY-.",
        )
