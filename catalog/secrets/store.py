"""Read secrets. Every read checks the project and host, so a revocation applies to existing references."""

from django.conf import settings
from django.db import transaction

from catalog.errors import InvalidInput
from catalog.secrets.binding import bind_secret, is_secret_bound
from catalog.secrets.reference import SecretRef
from catalog.secrets.stored import find_stored_secret, open_stored_secret
from common.http import webhook_signing
from common.http.webhook_signing import SecretUnreadable
from common.secret_names import mask_name


def authorize_secret(ref: SecretRef) -> None:
    """Check that the project may use the secret file for this host now.

    A reference that the previous version stored during a rolling upgrade has no binding yet. The
    first-use rules apply to it here.

    Raises:
        SecretUnreadable: the secret is not bound to this project and host.
    """
    if is_secret_bound(ref):
        return
    try:
        with transaction.atomic():
            bind_secret(ref, field="secret", by=None)
    except InvalidInput as error:
        raise SecretUnreadable(error.message.replace(ref.name, mask_name(ref.name))) from error


def read_secret(ref: SecretRef) -> str:
    """Return the value of the project's stored secret, or else of the file, without surrounding whitespace.

    Raises:
        SecretUnreadable: the secret is not bound to this project and host, missing or empty.
    """
    if stored := find_stored_secret(ref):
        if stored.is_active:
            return open_stored_secret(stored, ref)
        if not is_secret_bound(ref):
            raise SecretUnreadable(
                f"The secret {stored} was deleted. Add it again on the project's Secrets page."
            )
    authorize_secret(ref)
    setting = ref.source.label
    try:
        return webhook_signing.read_secret(getattr(settings, setting), ref.name)
    except SecretUnreadable as error:
        raise SecretUnreadable(f"{error} The operator mounts it as a file in {setting}.") from error
