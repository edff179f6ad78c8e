"""A task that makes a small audited change, like a periodic sweep."""

from celery import shared_task
from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.models import Project, get_system_user

NAME = "benchmarks.audited"


@shared_task(name=NAME)
def make_audited_change(number: int) -> None:
    """Update one row and record an audit event in the same transaction."""
    with transaction.atomic(durable=True):
        project = Project.objects.select_for_update(no_key=True).get(pk=1001 + number % 200)
        project.description = f"Updated at {timezone.now():%H:%M:%S.%f}."
        project.save(update_fields=["description"])
        record(
            CatalogEvent.PROJECT_CHANGED, subject=project, by=get_system_user(),
            what="the description",
        )  # fmt: skip
