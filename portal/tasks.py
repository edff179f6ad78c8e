"""The roof's own chores."""

from celery import shared_task

from catalog.heartbeats import send_heartbeat
from portal.api import answers
from portal.system.certificates import note_certificates


@shared_task(name="portal.forget_idempotency_keys")
def forget_idempotency_keys() -> None:
    """Delete the kept answers of POSTs that are older than 24 hours."""
    answers.forget()


@shared_task(name="portal.heartbeat", soft_time_limit=30)
def heartbeat() -> None:
    """Say that scheduled work is done, and when the certificates end that only workers can read."""
    send_heartbeat("beat")
    note_certificates()
