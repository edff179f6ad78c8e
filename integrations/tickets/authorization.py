"""The Authorization header that a secret's file stands for."""

import base64

from catalog.secrets.reference import SecretRef
from integrations.calling import Away, load_secret


def authorization(ref: SecretRef) -> str:
    """Return it: ``user:password`` is basic, ``Bearer …`` or ``Basic …`` as it is.

    Raises:
        Away: the file cannot be read, or is no header.
    """
    text = load_secret(ref)
    if not (text.isascii() and text.isprintable()):
        raise Away(f"The secret {ref.name} is no header: it must be one line of ASCII.")
    if text.startswith(("Bearer ", "Basic ")):
        return text
    if ":" in text:
        return f"Basic {base64.b64encode(text.encode()).decode()}"
    return f"Bearer {text}"
