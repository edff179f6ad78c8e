"""Tasks for heartbeats and checkpoint distribution."""

from celery import shared_task
from django.db import transaction

from audit.audit_events import AuditEvent
from audit.fallbacks.hand_out import hand_out as hand_out_checkpoint
from audit.fallbacks.hand_out import mail_out
from audit.models import Tree
from audit.origin import Origin, coming_from
from audit.record import record
from audit.the_log import TheLog, the_watcher


@shared_task(name="audit.heartbeat", soft_time_limit=60)
def heartbeat() -> None:
    """Record a heartbeat, so that a period without events indicates an outage."""
    with coming_from(Origin("worker")), transaction.atomic():
        size = Tree.objects.values_list("size", flat=True).get()
        record(AuditEvent.HEARTBEAT, subject=TheLog(), by=the_watcher(), events=size)


@shared_task(name="audit.hand_out_checkpoint", soft_time_limit=300)
def hand_out() -> None:
    """Copy the latest checkpoint to the Git repository and the checkpoint store."""
    with coming_from(Origin("worker")):
        hand_out_checkpoint()


@shared_task(name="audit.mail_checkpoint", soft_time_limit=300)
def mail() -> None:
    """Email the latest checkpoint to the configured recipients."""
    with coming_from(Origin("worker")):
        mail_out()
