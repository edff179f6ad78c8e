"""Periodic tasks of the secret store."""

from celery import shared_task

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.actions.report_expiring_tokens import report_expiring_tokens
from catalog.models import Project
from catalog.secrets.actions import delete_unused_pasted_secrets
from catalog.secrets.expiry import (
    find_stated_expiry,
    record_observed_expiry,
    report_expiring_secrets,
)
from catalog.secrets.exposed.actions import report_exposed_secrets
from catalog.secrets.models import StoredSecret


@shared_task(name="secrets.report_exposed")
def report_exposed() -> None:
    """Notify administrators of tokens that were saved as names."""
    report_exposed_secrets()


@shared_task(name="secrets.delete_unused")
def delete_unused() -> None:
    """Delete the pasted secrets that were replaced, or whose integration was removed."""
    pasted = StoredSecret.objects.active().filter(is_pasted=True)
    for project in Project.objects.filter(pk__in=pasted.values("project"), archived_at=None):
        delete_unused_pasted_secrets(project)


@shared_task(name="secrets.report_expiring", soft_time_limit=300)
def report_expiring() -> None:
    """Announce the tokens and secrets that expire soon. Earlier versions stored no expiry, so read it."""
    with use_request_origin(RequestOrigin("worker")):
        report_expiring_tokens()
        for secret in StoredSecret.objects.active().filter(expires_at=None):
            if expires_at := find_stated_expiry(secret):
                record_observed_expiry(secret, expires_at)
        report_expiring_secrets()
