"""The notifier job that queues messages from the audit log and sends them."""

import time
from collections.abc import Sequence
from typing import Final

import structlog
from django.utils import timezone

from integrations.notifications.channels.email import MailServerAway
from integrations.notifications.log_reader import BATCH, read_more
from integrations.notifications.models import Subscription
from integrations.notifications.sending import serve

MAIL_PAUSE: Final = 20.0
"""How long all email is paused after the mail server is unreachable."""

log = structlog.get_logger(__name__)


class Notifying:
    """Pauses all email when the mail server is down, instead of retrying per recipient."""

    name = "notifications"

    def __init__(self) -> None:
        self._mail_from = 0.0

    def look(self) -> None:
        """Queue messages for newly sealed audit events."""
        while read_more() == BATCH:
            pass

    def due(self) -> Sequence[int]:
        """Return the subscriptions that have messages due."""
        due = Subscription.objects.due(timezone.now())
        if time.monotonic() < self._mail_from:
            due = due.exclude(channel="email")
        return list(due.values_list("pk", flat=True))

    def run(self, pk: int, *, worker: str) -> None:
        """Send one subscription's due messages."""
        if time.monotonic() < self._mail_from and pk not in self.due():
            return
        try:
            while serve(pk, worker=worker):
                pass
        except MailServerAway as error:
            self._mail_from = time.monotonic() + MAIL_PAUSE
            log.warning("mail_server_away", why=error.sentence)


ERRAND: Final = Notifying()
