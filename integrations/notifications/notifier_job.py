"""The notifier job that queues messages from the audit log and sends them."""

import time
from collections.abc import Sequence
from typing import Final

import structlog
from django.utils import timezone

from integrations.notifications.channels.email import MailServerUnavailable
from integrations.notifications.log_reader import BATCH_SIZE, process_next_events
from integrations.notifications.models import Subscription
from integrations.notifications.sending import send_due_messages

MAIL_PAUSE_SECONDS: Final = 20.0
"""How long all email is paused after the mail server is unreachable."""

log = structlog.get_logger(__name__)


class NotificationJob:
    """Pauses all email when the mail server is down, instead of retrying per recipient."""

    name = "notifications"

    def __init__(self) -> None:
        self._mail_paused_until = 0.0

    def discover_work(self) -> None:
        """Queue messages for newly sealed audit events."""
        while process_next_events() == BATCH_SIZE:
            pass

    def get_due_ids(self) -> Sequence[int]:
        """Return the subscriptions that have messages due."""
        due = Subscription.objects.due(timezone.now())
        if time.monotonic() < self._mail_paused_until:
            due = due.exclude(channel="email")
        return list(due.values_list("pk", flat=True))

    def run(self, pk: int, *, worker: str) -> None:
        """Send one subscription's due messages."""
        if time.monotonic() < self._mail_paused_until and pk not in self.get_due_ids():
            return
        try:
            while send_due_messages(pk, worker=worker):
                pass
        except MailServerUnavailable as error:
            self._mail_paused_until = time.monotonic() + MAIL_PAUSE_SECONDS
            log.warning("mail_server_away", why=error.message)


JOB: Final = NotificationJob()
