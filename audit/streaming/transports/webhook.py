"""Deliver batches as signed Standard Webhooks requests. Any 2xx response is an acknowledgment."""

from http import HTTPStatus
from typing import Final

import orjson
from django.conf import settings
from django.utils import timezone

from audit.streaming.batches import get_checkpoint_records
from audit.streaming.errors import RecordsRejected, TransientDeliveryError
from audit.streaming.models import BodyLayout, Destination
from audit.streaming.records import StreamingBatch
from common.http.guard import OutboundRequestError, OutboundResponse, post
from common.http.webhook_signing import (
    SecretUnreadable,
    read_secret,
    read_signing_secret,
    sign_webhook,
)

MAX_RETRY_AFTER_SECONDS: Final = 3600.0
"""Longer Retry-After values are capped at this limit."""
_MAX_EXCERPT_LENGTH: Final = 200
_REDACTED: Final = "[removed]"
# These statuses mean that the records are invalid. Others (401, 404, 410 and so on) indicate a
# wrong URL or credentials, so nothing is discarded and delivery is retried until that is fixed.
_REJECTION_STATUSES: Final = frozenset(
    {
        HTTPStatus.BAD_REQUEST,
        HTTPStatus.REQUEST_ENTITY_TOO_LARGE,
        HTTPStatus.UNPROCESSABLE_ENTITY,
    }
)


class WebhookTransport:
    """Posts each batch with an ID that stays the same on retries."""

    max_records = 100
    max_bytes = 256 * 1024

    def send(self, destination: Destination, batch: StreamingBatch) -> None:
        body = _build_body(destination, batch)
        try:
            secrets = _Secrets(destination)
            response = post(destination.url, body, secrets.headers(destination, batch.id, body))
        except SecretUnreadable as error:
            raise TransientDeliveryError(
                f"{error} An operator must mount secrets as files in STREAMING_SECRETS_DIR."
            ) from error
        except OutboundRequestError as error:
            raise TransientDeliveryError(error.message) from error
        _check_response(response, secrets)


class _Secrets:
    """A destination's signing and authorization secrets. Never include them in messages."""

    def __init__(self, destination: Destination) -> None:
        directory = settings.STREAMING_SECRETS_DIR
        self._signing = read_signing_secret(directory, destination.signing_secret)
        name = destination.authorization_secret
        self._authorization = read_secret(directory, name) if name else ""
        if not (self._authorization.isascii() and self._authorization.isprintable()):
            raise SecretUnreadable(
                f"The secret {name} is not a valid header value. It must be one line of ASCII."
            )

    def headers(self, destination: Destination, message_id: str, body: bytes) -> dict[str, str]:
        timestamp = str(int(timezone.now().timestamp()))
        lines = destination.layout == BodyLayout.LINES
        headers = {
            "content-type": "application/x-ndjson" if lines else "application/json",
            "user-agent": "Gatehouse",
            "webhook-id": message_id,
            "webhook-timestamp": timestamp,
            "webhook-signature": sign_webhook(self._signing, message_id, timestamp, body),
        }
        if self._authorization:
            headers["authorization"] = self._authorization
        return headers

    def redact(self, text: str) -> str:
        """Redact the authorization secret, in case the receiver echoes it."""
        for secret in (self._authorization, self._authorization.rpartition(" ")[2]):
            text = text.replace(secret, _REDACTED) if secret else text
        return text


def _build_body(destination: Destination, batch: StreamingBatch) -> bytes:
    if destination.layout == BodyLayout.LINES:
        records = [*batch.records, *get_checkpoint_records(batch, destination.format)]
        return b"".join(record.line + b"\n" for record in records)
    head = {"type": "audit.entries", "destination": destination.name, "origin": batch.origin}
    records_part = b",".join(record.line for record in batch.records)
    tail = orjson.dumps(batch.checkpoint)
    return (
        orjson.dumps(head)[:-1]
        + b',"records":['
        + records_part
        + b'],"log_checkpoint":'
        + tail
        + b"}"
    )


def _check_response(response: OutboundResponse, secrets: _Secrets) -> None:
    if HTTPStatus.OK <= response.status < HTTPStatus.MULTIPLE_CHOICES:
        return
    excerpt = secrets.redact("".join(c for c in response.text if c.isprintable()))[
        :_MAX_EXCERPT_LENGTH
    ].strip()
    message = f"The destination returned HTTP {response.status}" + (
        f": {excerpt}" if excerpt else "."
    )
    if response.status in _REJECTION_STATUSES:
        raise RecordsRejected(message)
    wait = response.retry_after_seconds
    raise TransientDeliveryError(
        message, wait=None if wait is None else min(wait, MAX_RETRY_AFTER_SECONDS)
    )
