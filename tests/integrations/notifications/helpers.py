"""Run the notifier's steps in-process and inspect the sent email."""

import re
from datetime import timedelta

from django.core import mail
from django.utils import timezone

from audit.models import Event
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.log_reader import queue_deliveries
from integrations.notifications.models import Delivery, Subscription
from integrations.notifications.registry import get_types_by_event
from integrations.notifications.sending import send_due_messages


def queue_all():
    """Queue deliveries for all events in the audit log."""
    events = Event.objects.filter(type__in=list(get_types_by_event())).order_by("pk")
    queue_deliveries(load_event_contexts(events))


def send_due():
    """Send all due messages."""
    for pk in Subscription.objects.due(timezone.now()).values_list("pk", flat=True):
        send_due_messages(pk, worker="test")


def queue_and_send():
    """Return the subjects of the newly sent emails by recipient."""
    mail.outbox.clear()
    queue_all()
    send_due()
    return get_email_subjects()


def get_email_subjects():
    """Return email subjects by recipient, with change request labels replaced by CR-N."""
    subjects = {}
    for message in mail.outbox:
        subjects.setdefault(message.to[0].partition("@")[0], []).append(
            re.sub(r"CR-\d+", "CR-N", message.subject)
        )
    return subjects


def advance_time(**duration):
    """Simulate elapsed time for pending deliveries and subscription backoffs."""
    elapsed = timedelta(**duration)
    for row in Delivery.objects.all():
        timestamps = {name: getattr(row, name) for name in ("due_at", "created_at", "done_at")}
        changes = {name: value - elapsed for name, value in timestamps.items() if value}
        Delivery.objects.filter(pk=row.pk).update(**changes)
    for row in Subscription.objects.exclude(not_before=None):
        row.not_before -= elapsed
        row.save()
