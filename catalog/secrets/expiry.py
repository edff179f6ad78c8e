"""Record when a stored secret expires, and announce it. Gatehouse keeps using an expired value."""

from datetime import UTC, datetime

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import InvalidInput, NotFound
from catalog.models import User, get_system_user
from catalog.permissions import Permission, require_permission
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.encryption import decrypt_secret
from catalog.secrets.models import StoredSecret
from common.credential_expiry import EXPIRY_YEARS, NOTICE_PERIOD, SHORT_LIFETIME, read_expiry
from common.governance import Safeguard, governed
from common.http.webhook_signing import SecretUnreadable


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def set_secret_expiry(secret: StoredSecret, expires_at: datetime | None, *, by: User) -> None:
    """Change the expiry of the secret's current value. No decision depends on it.

    Raises:
        NotPermitted: without ``manage_project``.
        NotFound: the secret was rotated or deleted since it was loaded.
    """
    require_permission(Permission.MANAGE_PROJECT, by, secret.project)
    check_expiry(expires_at)
    locked = _lock_same_value(secret)
    if locked is None:
        raise NotFound(f"The secret {secret} was rotated or deleted in the meantime.")
    _save_expiry(locked, expires_at, by=by)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_observed_expiry(secret: StoredSecret, expires_at: datetime) -> None:
    """Store the expiry that the value states, or that its issuer reported."""
    if locked := _lock_same_value(secret):
        _save_expiry(locked, expires_at, by=get_system_user())


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def report_expiring_secrets() -> None:
    """Record one event for each value, which notifies its project's administrators."""
    secrets = StoredSecret.objects.active().filter(
        expires_at__lt=timezone.now() + NOTICE_PERIOD,
        is_expiry_reported=False,
        project__archived_at=None,
    )
    for secret in secrets.select_for_update(of=["self"], skip_locked=True):
        secret.is_expiry_reported = True
        secret.save(update_fields=["is_expiry_reported"])
        until = _format_day(secret.expires_at)
        record(SecretEvent.EXPIRING, subject=secret, by=get_system_user(), until=until)


def check_expiry(expires_at: datetime | None) -> None:
    """Raise ``InvalidInput`` for a date that is a typo, or that stands for "never"."""
    if expires_at and expires_at.year not in EXPIRY_YEARS:
        raise InvalidInput.for_field(
            "expires_at",
            f"The year {expires_at.year} is out of range. Leave it empty for no expiry.",
        )


def find_stated_expiry(secret: StoredSecret) -> datetime | None:
    """Return the expiry that the value itself states, unless it is short-lived."""
    try:
        value = decrypt_secret(secret.ciphertext, context=secret.encryption_context)
    except SecretUnreadable:
        return None
    expires_at = read_expiry(value)
    is_short_lived = expires_at and abs(expires_at - secret.updated_at) <= SHORT_LIFETIME
    return None if is_short_lived else expires_at


def _lock_same_value(secret: StoredSecret) -> StoredSecret | None:
    rows = StoredSecret.objects.active().filter(pk=secret.pk, version=secret.version)
    return rows.select_for_update().first()


def _save_expiry(secret: StoredSecret, expires_at: datetime | None, *, by: User) -> None:
    if secret.expires_at == expires_at:
        return
    secret.expires_at, secret.is_expiry_reported = expires_at, False
    secret.save(update_fields=["expires_at", "is_expiry_reported"])
    record(SecretEvent.EXPIRY_SET, subject=secret, by=by, until=_format_day(expires_at))


def _format_day(at: datetime | None) -> str:
    return f"{at.astimezone(UTC):%Y-%m-%d}" if at else "unknown"
