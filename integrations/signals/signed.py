"""Verify signed alert payloads. The key is the bearer token, as only its digest is stored."""

import base64
import hmac
from collections.abc import Mapping

from integrations.signals.errors import UnknownSender
from integrations.signals.models import SignalSource
from integrations.signals.registry import known_sources


def check_signature(
    source: SignalSource, headers: Mapping[str, str], raw: bytes, token: str
) -> None:
    """Verify the signature of the raw body, if there is one.

    Raises:
        UnknownSender: the signature does not match.
    """
    kind = known_sources().get(source.kind)
    header = headers.get(kind.signature, "") if kind is not None and kind.signature else ""
    if not header:
        return
    mac = hmac.digest(token.encode(), raw, "sha256")
    # Weights & Biases documents base64. Other senders use hex, some with an algorithm prefix.
    expected = (base64.b64encode(mac).decode(), mac.hex())
    actual = header.removeprefix("sha256=").encode()
    if not any(hmac.compare_digest(actual, candidate.encode()) for candidate in expected):
        raise UnknownSender(
            "The signature does not match the request body. Use the source's token as the webhook secret."
        )
