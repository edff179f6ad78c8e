"""Store the values that were pasted into a form, in one transaction with the form's action."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from secrets import token_hex

from django.db import transaction

from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from catalog.secrets.models import StoredSecret
from catalog.secrets.reference import SecretRef
from catalog.secrets.stored import encrypt_value, get_url_host, save_value
from common.http.guard import OutboundRequestBlocked, check_url


class PastedSecret:
    """A value, the new name that it gets, and the hosts that the action uses it for."""

    def __init__(self, prefix: str, value: str) -> None:
        self.name = f"{prefix}-{token_hex(4)}"
        self.value = value
        self.hosts: set[str] = set()


_pasted: ContextVar[Mapping[str, PastedSecret]] = ContextVar("pasted_secrets")


@contextmanager
def add_pasted_secrets(
    project: Project, pasted: Mapping[str, PastedSecret], *, by: User
) -> Iterator[None]:
    """Add the secrets for an action that runs in the block. If it raises an error, none is stored.

    The names are new, so nothing relies on them yet. The action decides whether using them needs a
    review, and its proposal contains only the names.

    Args:
        pasted: the values by input field.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a value is invalid.
    """
    require_permission(Permission.MANAGE_PROJECT, by, project)
    with transaction.atomic(durable=True):
        rows = {
            secret: StoredSecret.objects.create(
                project=project,
                name=secret.name,
                ciphertext=encrypt_value(project, secret.name, secret.value, field=field),
                is_pasted=True,
                updated_by=by,
            )
            for field, secret in pasted.items()
        }
        token = _pasted.set({secret.name: secret for secret in rows})
        try:
            yield
        finally:
            _pasted.reset(token)
        for secret, row in rows.items():
            save_value(row, row.ciphertext, sorted(secret.hosts), by=by)


def allow_host_if_pasted(stored: StoredSecret, ref: SecretRef, *, field: str) -> None:
    """Allow a secret that the current form adds for the host of this use.

    Raises:
        InvalidInput: the value must be a URL, and is not an allowed one.
    """
    secret = _pasted.get({}).get(stored.name)
    if secret is None:
        return
    try:
        host = check_url(secret.value) if ref.is_url else ref.host or get_url_host(ref.signs_for)
    except OutboundRequestBlocked as error:
        raise InvalidInput.for_field(field, error.message) from error
    if host:
        secret.hosts.add(host)
        stored.hosts = sorted(secret.hosts)
        stored.save(update_fields=["hosts"])
