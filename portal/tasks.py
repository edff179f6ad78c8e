"""Periodic maintenance tasks."""

from celery import shared_task

from catalog.heartbeats import send_heartbeat
from portal.api import answers
from portal.system.certificates import note_certificates


@shared_task(name="portal.forget_idempotency_keys")
def forget_idempotency_keys() -> None:
    """Delete stored responses older than 24 hours."""
    answers.forget()


@shared_task(name="portal.heartbeat", soft_time_limit=30)
def heartbeat() -> None:
    """Record the scheduler's heartbeat and refresh the certificate expiry dates."""
    send_heartbeat("beat")
    note_certificates()
