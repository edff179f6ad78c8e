"""Build an Authorization header from a secret."""

import base64

from catalog.secrets.reference import SecretRef
from integrations.outbound.client import TransientError, load_secret


def build_authorization_header(ref: SecretRef) -> str:
    """Return the header value for ``user:password``, a bare token or a complete header.

    Raises:
        TransientError: the secret cannot be read or is not a valid header value.
    """
    text = load_secret(ref)
    if not (text.isascii() and text.isprintable()):
        raise TransientError(
            f"The secret {ref.name} is not a valid header value. It must be one line of ASCII."
        )
    if text.startswith(("Bearer ", "Basic ")):
        return text
    if ":" in text:
        return f"Basic {base64.b64encode(text.encode()).decode()}"
    return f"Bearer {text}"
