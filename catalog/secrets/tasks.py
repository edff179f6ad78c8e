"""Periodic tasks of the secret store."""

from celery import shared_task

from catalog.models import Project
from catalog.secrets.actions import delete_unused_pasted_secrets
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
