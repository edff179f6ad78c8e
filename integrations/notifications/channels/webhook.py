"""Signed webhooks: Standard Webhooks around a CloudEvent that holds a CDEvent.

CloudEvents 1.0 in HTTP's binary mode, CDEvents' form for events of one's own (``custom/schema.json`` in
github.com/cdevents/spec): the type is ``dev.cdeventsx.gatehouse-<subject>.<verb>.0.1.0``.
"""

from collections.abc import Sequence
from datetime import UTC
from typing import Any, Final
from urllib.parse import urlsplit

import orjson
from django.utils import timezone

from audit.outgoing import OutgoingRefused, check_url
from audit.webhooks import SecretUnreadable, signature, signing_key
from catalog.errors import InvalidInput
from integrations.calling import Away, call, load_secret
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message, page
from integrations.notifications.models import Subscription

CDEVENTS: Final = "0.5.0"


class Webhook(Channel):
    """One POST for each message, under an id that stays when it is sent again."""

    name = "webhook"
    title = "Signed webhook"
    help = (
        "Give your https address, and the name of the file with the secret that signs. It is written as "
        "whsec_ and base64, and the operator mounts it."
    )
    position = 40
    needs = ("address", "secret")
    joins = False

    def check(self, wanted: Subscription) -> None:
        """An address that may be called."""
        super().check(wanted)
        try:
            check_url(wanted.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error

    def place(self, to: Subscription) -> str:
        """The host: what follows may be a secret."""
        return urlsplit(to.address).hostname or ""

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """POST it."""
        (message,) = messages
        event = event_of(message)
        body = orjson.dumps(event)
        text = load_secret(self.secret_ref(to))
        try:
            secret = signing_key(text, to.secret)
        except SecretUnreadable as error:
            raise Away(str(error)) from error
        timestamp = str(int(timezone.now().timestamp()))
        context = event["context"]
        headers = {
            "webhook-id": message.id,
            "webhook-timestamp": timestamp,
            "webhook-signature": signature(secret, message.id, timestamp, body),
            "ce-specversion": "1.0",
            "ce-id": context["id"],
            "ce-source": context["source"],
            "ce-type": context["type"],
            "ce-subject": event["subject"]["id"],
            "ce-time": context["timestamp"],
        }
        answer = call(to.address, body, headers, hidden=[text])
        return f"It answered {answer.status}."


def event_of(message: Message) -> dict[str, Any]:
    """Return the CDEvent; it names no people."""
    subject = f"gatehouse-{message.machine.get('subject', 'message')}"
    verb = message.machine.get("verb", message.kind)
    source = page(f"/projects/{message.project}" if message.project else "/")
    return {
        "context": {
            "version": CDEVENTS,
            "id": message.id,
            "source": source,
            "type": f"dev.cdeventsx.{subject}.{verb}.0.1.0",
            "timestamp": message.at.astimezone(UTC).isoformat().replace("+00:00", "Z"),
        },
        "subject": {
            "id": message.thread or message.id,
            "source": source,
            "type": subject,
            "content": {**message.machine.get("content", {}), "url": message.url},
        },
    }


CHANNEL: Final = Webhook()
