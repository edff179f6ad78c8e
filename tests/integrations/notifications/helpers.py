"""The notifier's work without its process, and what people got of it."""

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


def read():
    """Read the whole log, as if it were new."""
    events = Event.objects.filter(type__in=list(get_types_by_event())).order_by("pk")
    queue_deliveries(load_event_contexts(events))


def send():
    """Send what is due to everybody."""
    for pk in Subscription.objects.due(timezone.now()).values_list("pk", flat=True):
        send_due_messages(pk, worker="test")


def read_and_send():
    """Return the titles of the mails that left, by receiver."""
    mail.outbox.clear()
    read()
    send()
    return mails()


def mails():
    """The titles of the mails that left, by receiver; every change request is called CR-N."""
    got = {}
    for each in mail.outbox:
        got.setdefault(each.to[0].partition("@")[0], []).append(
            re.sub(r"CR-\d+", "CR-N", each.subject)
        )
    return got


def later(**ago):
    """Let time pass for what waits, and for receivers that are left alone."""
    passed = timedelta(**ago)
    for each in Delivery.objects.all():
        moved = {name: getattr(each, name) for name in ("due_at", "created_at", "done_at")}
        changes = {name: value - passed for name, value in moved.items() if value}
        Delivery.objects.filter(pk=each.pk).update(**changes)
    for each in Subscription.objects.exclude(not_before=None):
        each.not_before -= passed
        each.save()
