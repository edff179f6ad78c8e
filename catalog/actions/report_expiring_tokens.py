"""Announce the service account tokens that expire soon."""

from django.db import transaction

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.models import ApiToken, get_system_user


@transaction.atomic(durable=True)
def report_expiring_tokens() -> None:
    """Record one event for each token, which notifies its project's administrators."""
    tokens = ApiToken.objects.expiring().filter(
        is_expiry_reported=False, user__service_account__project__archived_at=None,
        user__service_account__isnull=False,
    )  # fmt: skip
    for token in tokens.select_related("user").select_for_update(of=["self"], skip_locked=True):
        token.is_expiry_reported = True
        token.save(update_fields=["is_expiry_reported"])
        record(
            CatalogEvent.TOKEN_EXPIRING,
            subject=token,
            by=get_system_user(),
            private={"account": personal_name(token.user)},
            account_id=token.user.pseudonym,
            until=f"{token.expires_at:%Y-%m-%d}",
        )
