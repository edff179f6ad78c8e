"""Periodic maintenance tasks."""

from celery import shared_task

from catalog.workers.heartbeats import send_heartbeat
from portal.api import idempotency_store
from portal.system.certificates import refresh_certificate_expiry


@shared_task(name="portal.forget_idempotency_keys")
def forget_idempotency_keys() -> None:
    """Delete stored responses older than 24 hours."""
    idempotency_store.delete_expired_idempotency_keys()


@shared_task(name="portal.heartbeat", soft_time_limit=30)
def heartbeat() -> None:
    """Record the scheduler's heartbeat and refresh the certificate expiry dates."""
    send_heartbeat("beat")
    refresh_certificate_expiry()
