"""Tasks for heartbeats and checkpoint distribution."""

from celery import shared_task
from django.db import transaction

from audit.audit_events import AuditEvent
from audit.fallbacks.distribution import distribute_checkpoint as hand_out_checkpoint
from audit.fallbacks.distribution import email_latest_checkpoint
from audit.models import Tree
from audit.recording.log_subject import AuditLogSubject, get_system_actor
from audit.recording.origin import RequestOrigin, use_request_origin
from audit.recording.record import record


@shared_task(name="audit.heartbeat", soft_time_limit=60)
def heartbeat() -> None:
    """Record a heartbeat, so that a period without events indicates an outage."""
    with use_request_origin(RequestOrigin("worker")), transaction.atomic():
        size = Tree.objects.values_list("size", flat=True).get()
        record(AuditEvent.HEARTBEAT, subject=AuditLogSubject(), by=get_system_actor(), events=size)


@shared_task(name="audit.hand_out_checkpoint", soft_time_limit=300)
def copy_checkpoint() -> None:
    """Copy the latest checkpoint to the Git repository and the checkpoint store."""
    with use_request_origin(RequestOrigin("worker")):
        hand_out_checkpoint()


@shared_task(name="audit.mail_checkpoint", soft_time_limit=300)
def email_checkpoint() -> None:
    """Email the latest checkpoint to the configured recipients."""
    with use_request_origin(RequestOrigin("worker")):
        email_latest_checkpoint()
