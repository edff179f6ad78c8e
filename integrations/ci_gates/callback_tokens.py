"""Encrypt the one-time callback token of a gate request until the decision is sent.

The web process stores the token and the notifier uses it; both have ``PRIVACY_KEY``. The ciphertext
is bound to its request and cannot be decrypted for another one.
"""

import secrets
from base64 import b64decode, b64encode
from typing import Final

from cryptography.exceptions import InvalidTag

from audit.privacy.errors import WrongPrivacyKey
from audit.privacy.wrapping import new_wrapped_key, unwrap_key
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.outbound.client import TransientError

_NONCE_BYTES: Final = 12


def encrypt_callback_token(token: str, connection: GateConnection, external_id: str) -> str:
    """Encrypt the token for storage with its gate request."""
    owner = _get_key_owner(connection, external_id)
    key, wrapped = new_wrapped_key(owner)
    nonce = secrets.token_bytes(_NONCE_BYTES)
    parts = (wrapped, nonce, key.cipher.encrypt(nonce, token.encode(), owner.encode()))
    return " ".join(b64encode(part).decode() for part in parts)


def decrypt_callback_token(request: GateRequest) -> str:
    """Decrypt the request's callback token.

    Raises:
        TransientError: ``PRIVACY_KEY`` has changed since the token was stored.
    """
    owner = _get_key_owner(request.connection, request.external_id)
    try:
        wrapped, nonce, ciphertext = (b64decode(part) for part in request.lent.split())
        return unwrap_key(owner, wrapped).cipher.decrypt(nonce, ciphertext, owner.encode()).decode()
    except (WrongPrivacyKey, InvalidTag, ValueError) as error:
        raise TransientError(
            "Cannot decrypt the callback token of this gate request. PRIVACY_KEY may have changed."
        ) from error


def _get_key_owner(connection: GateConnection, external_id: str) -> str:
    return f"gate/{connection.key}/{external_id}"
