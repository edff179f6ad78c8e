"""Encrypt the one-time callback token of a gate request until the decision is sent.

The web process stores the token and the notifier uses it; both have ``PRIVACY_KEY``. The ciphertext
is bound to its request and cannot be decrypted for another one.
"""

import secrets
from base64 import b64decode, b64encode
from typing import Final

from cryptography.exceptions import InvalidTag

from audit.privacy.errors import WrongPrivacyKey
from audit.privacy.wrapping import new_wrapped_key, unwrap
from integrations.calling import Away
from integrations.deployment_gates.models import GateConnection, GateRequest

_NONCE: Final = 12


def sealed(token: str, connection: GateConnection, external_id: str) -> str:
    """Encrypt the token for storage with its gate request."""
    owner = _owner(connection, external_id)
    key, wrapped = new_wrapped_key(owner)
    nonce = secrets.token_bytes(_NONCE)
    parts = (wrapped, nonce, key.cipher.encrypt(nonce, token.encode(), owner.encode()))
    return " ".join(b64encode(part).decode() for part in parts)


def token_of(request: GateRequest) -> str:
    """Decrypt the request's callback token.

    Raises:
        TransientError: ``PRIVACY_KEY`` has changed since the token was stored.
    """
    owner = _owner(request.connection, request.external_id)
    try:
        wrapped, nonce, ciphertext = (b64decode(part) for part in request.lent.split())
        return unwrap(owner, wrapped).cipher.decrypt(nonce, ciphertext, owner.encode()).decode()
    except (WrongPrivacyKey, InvalidTag, ValueError) as error:
        raise Away(
            "Cannot decrypt the callback token of this gate request. PRIVACY_KEY may have changed."
        ) from error


def _owner(connection: GateConnection, external_id: str) -> str:
    return f"gate/{connection.key}/{external_id}"
