"""Signed webhooks: a CDEvent in a CloudEvent, signed according to Standard Webhooks.

Uses CloudEvents 1.0 in HTTP binary mode and the CDEvents custom event format
(``custom/schema.json`` in github.com/cdevents/spec). The type is
``dev.cdeventsx.gatehouse-<subject>.<verb>.0.1.0``.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC
from typing import Any, ClassVar, Final
from urllib.parse import urlsplit

import orjson
from django.utils import timezone

from catalog.errors import InvalidInput
from common.http.guard import OutboundRequestBlocked, check_url
from common.http.webhook_signing import SecretUnreadable, decode_signing_secret, sign_webhook
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import TransientError, load_secret, send_request
from integrations.outbound.text import build_absolute_url

CDEVENTS_VERSION: Final = "0.5.0"
_FORMAT_OPTION: Final = "cdevents"
_LEGACY_FORMAT: Final = "legacy"


class Webhook(Channel):
    """Sends one POST per message, with an ID that stays the same on retries."""

    name = "webhook"
    title = "Signed webhook"
    help = (
        "Enter your HTTPS URL and the signing secret. The "
        "secret's format is whsec_ followed by base64."
    )
    position = 40
    required_fields = ("address", "secret")
    supports_digests = False
    supports_options = True
    options_help = (
        f"{_FORMAT_OPTION} = {CDEVENTS_VERSION} follows the CDEvents schema. For a receiver that "
        f"reads context.version or subject.type, use {_FORMAT_OPTION} = {_LEGACY_FORMAT}."
    )
    form_options: ClassVar[Mapping[str, str]] = {_FORMAT_OPTION: CDEVENTS_VERSION}

    def validate(self, subscription: Subscription) -> None:
        """Check that the outbound guard allows the URL, and that the format is known."""
        super().validate(subscription)
        for name, value in subscription.options.items():
            if name != _FORMAT_OPTION or value not in {CDEVENTS_VERSION, _LEGACY_FORMAT}:
                raise InvalidInput.for_field(
                    "options",
                    f"Unknown option {name:.80} = {value:.80}. Set {_FORMAT_OPTION} to "
                    f"{CDEVENTS_VERSION} or {_LEGACY_FORMAT}.",
                )
        try:
            check_url(subscription.address)
        except OutboundRequestBlocked as error:
            raise InvalidInput.for_field("address", error.message) from error

    def describe_destination(self, subscription: Subscription) -> str:
        """Return only the host, because the path may contain a secret."""
        return urlsplit(subscription.address).hostname or ""

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Sign and post the event."""
        (message,) = messages
        is_legacy = subscription.options.get(_FORMAT_OPTION, _LEGACY_FORMAT) == _LEGACY_FORMAT
        event = build_cdevent(message, is_legacy=is_legacy)
        body = orjson.dumps(event)
        raw_secret = load_secret(self.secret_ref(subscription))
        try:
            secret = decode_signing_secret(raw_secret, subscription.secret)
        except SecretUnreadable as error:
            raise TransientError(str(error)) from error
        timestamp = str(int(timezone.now().timestamp()))
        context = event["context"]
        headers = {
            "webhook-id": message.id,
            "webhook-timestamp": timestamp,
            "webhook-signature": sign_webhook(secret, message.id, timestamp, body),
            "ce-specversion": "1.0",
            "ce-id": context["id"],
            "ce-source": context["source"],
            "ce-type": context["type"],
            "ce-subject": event["subject"]["id"],
            "ce-time": context["timestamp"],
        }
        response = send_request(subscription.address, body, headers, hidden=[raw_secret])
        return f"Accepted with HTTP {response.status}."


def build_cdevent(message: Message, *, is_legacy: bool) -> dict[str, Any]:
    """Return the CDEvent, which contains no personal data.

    The legacy format has ``context.version`` and ``subject.type``. The schema forbids both, but
    receivers read them.
    """
    subject = f"gatehouse-{message.payload.get('subject', 'message')}"
    verb = message.payload.get("verb", message.kind)
    source = build_absolute_url(f"/projects/{message.project}" if message.project else "/")
    return {
        "context": {
            "version" if is_legacy else "specversion": CDEVENTS_VERSION,
            "id": message.id,
            "source": source,
            "type": f"dev.cdeventsx.{subject}.{verb}.0.1.0",
            "timestamp": message.at.astimezone(UTC).isoformat().replace("+00:00", "Z"),
        },
        "subject": {
            "id": message.thread or message.id,
            "source": source,
            **({"type": subject} if is_legacy else {}),
            "content": {
                **message.payload.get("content", {}),
                "url": message.payload.get("url", message.url),
            },
        },
    }


CHANNEL: Final = Webhook()
