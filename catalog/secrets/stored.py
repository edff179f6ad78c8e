"""Find, validate and save the secrets that projects store in the database."""

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Final
from urllib.parse import urlsplit

from django.utils import timezone

from audit.recording.record import record
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.encryption import decrypt_secret, encrypt_secret
from catalog.secrets.expiry import find_stated_expiry
from catalog.secrets.models import SecretSource, StoredSecret
from catalog.secrets.names import reject_token
from catalog.secrets.reference import SecretRef
from common.http.webhook_signing import SECRET_NAME_PATTERN, SecretUnreadable

MAX_VALUE_LENGTH: Final = 16_384
MAX_HOSTS: Final = 20
HOST_PATTERN: Final = re.compile(r"[\w.-]{1,253}|[0-9a-f]{0,4}:[0-9a-f]{0,4}:[0-9a-f:.]{0,40}")
HOST_HELP: Final = "Enter a host name without scheme, port or path, such as api.github.com."


def find_stored_secret(ref: SecretRef) -> StoredSecret | None:
    """Return the project's secret of that name, even if it was deleted.

    Cluster credentials are always files: clusters are shared, and a kubeconfig can run programs.
    """
    if ref.project_id is None or ref.source == SecretSource.KUBERNETES:
        return None
    return StoredSecret.objects.filter(project=ref.project_id, name=ref.name).first()


def is_own_secret(project: Project, name: str) -> bool:
    """Return whether the name is that of a file named after the project, or of a secret it stores."""
    return (
        name == project.slug
        or name.startswith(f"{project.slug}.")
        or StoredSecret.objects.active().filter(project=project.pk, name=name).exists()
    )


def describe_own_secrets(project: Project) -> str:
    """Return the error message for a name that ``is_own_secret`` rejects."""
    return (
        f"Add the secret on the project's Secrets page first. A secret file name must be "
        f"{project.slug!r} or start with '{project.slug}.', so that a project cannot use another "
        "project's secret."
    )


def open_stored_secret(secret: StoredSecret, ref: SecretRef) -> str:
    """Return the value for one use. A secret without hosts can only sign, verify or be a URL.

    Raises:
        SecretUnreadable: the secret is not allowed for the host, or cannot be decrypted.
    """
    value = decrypt_secret(secret.ciphertext, context=secret.encryption_context)
    if ref.is_url and not get_url_host(value):
        raise SecretUnreadable(f"The secret {secret} does not contain an HTTP or HTTPS URL.")
    host = ref.host or get_url_host(value if ref.is_url else ref.signs_for)
    if (ref.url or (host and secret.hosts)) and host not in secret.hosts:
        raise SecretUnreadable(
            f"The secret {secret} is not allowed for {host or 'this URL'} (its hosts: "
            f"{', '.join(secret.hosts) or 'none'}). Rotate it on the project's Secrets page and "
            "add the host."
        )
    return value


def get_url_host(text: str) -> str:
    """Return the host of an HTTP or HTTPS URL, or an empty string for any other text."""
    try:
        url = urlsplit(text)
    except ValueError:
        return ""
    is_url = url.scheme in {"http", "https"} and len(text.split()) == 1
    return (url.hostname or "") if is_url else ""


def encrypt_value(project: Project, name: str, value: str, *, field: str = "value") -> str:
    """Validate a new value and return its ciphertext.

    Raises:
        InvalidInput: the value is invalid. The message does not repeat it.
    """
    value = value.replace("\r\n", "\n").strip()
    if not value or len(value) > MAX_VALUE_LENGTH:
        raise InvalidInput.for_field(field, f"Enter a value of 1 to {MAX_VALUE_LENGTH} characters.")
    if not "".join(value.split()).isprintable():
        raise InvalidInput.for_field(field, "The value contains control characters. Enter text.")
    check_secret_name(name)
    return encrypt_secret(
        value, context=StoredSecret(project=project, name=name).encryption_context
    )


def check_secret_name(name: str) -> None:
    """Raise ``InvalidInput`` unless the name is valid."""
    reject_token(name, field="name")
    if not SECRET_NAME_PATTERN.fullmatch(name):
        raise InvalidInput.for_field(
            "name",
            "Use 2 to 100 letters, digits, dots, hyphens and underscores. Start and end with a "
            "letter or digit.",
        )


def clean_hosts(hosts: Sequence[str]) -> list[str]:
    """Return the distinct hosts in lower case.

    Raises:
        InvalidInput: a host is invalid, or there are too many.
    """
    cleaned = sorted({host.strip().lower() for host in hosts})
    if len(cleaned) > MAX_HOSTS:
        raise InvalidInput.for_field("hosts", f"List at most {MAX_HOSTS} hosts.")
    if not all(HOST_PATTERN.fullmatch(host) for host in cleaned):
        raise InvalidInput.for_field("hosts", f"{HOST_HELP} Wildcards are not supported.")
    return cleaned


def save_value(
    secret: StoredSecret,
    ciphertext: str,
    hosts: list[str],
    *,
    expires_at: datetime | None = None,
    by: User,
) -> None:
    """Store a new value with its audit event, inside the action's transaction.

    Without ``expires_at``, it gets the expiry that the value states, if any.
    """
    event = SecretEvent.ROTATED if secret.is_active and secret.version else SecretEvent.CREATED
    secret.ciphertext, secret.hosts, secret.updated_by = ciphertext, hosts, by
    secret.version += 1
    secret.updated_at = timezone.now()
    secret.expires_at, secret.is_expiry_reported = expires_at or find_stated_expiry(secret), False
    secret.save()
    destination = ", ".join(hosts) or "no host"
    record(event, subject=secret, by=by, destination=destination, version=secret.version)
