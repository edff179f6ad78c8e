"""Periodic tasks of the secret store."""

from celery import shared_task

from catalog.secrets.exposed.actions import report_exposed_secrets


@shared_task(name="secrets.report_exposed")
def report_exposed() -> None:
    """Notify administrators of tokens that were saved as names."""
    report_exposed_secrets()
