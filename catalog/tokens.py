"""Generate and hash API tokens."""

import hashlib
import re
import secrets
from typing import Final

TOKEN: Final = re.compile(r"gh_[A-Za-z0-9_-]{43}")
"""``gh_`` and 256 random bits in base64url."""

_SHOWN_CHARACTERS: Final = 11


def new_token() -> tuple[str, str, str]:
    """Return a new token, its displayable prefix, and the digest to store.

    The token is shown to its owner once. With 256 random bits it needs no slow hash.
    """
    plaintext = f"gh_{secrets.token_urlsafe(32)}"
    return plaintext, plaintext[:_SHOWN_CHARACTERS], digest_of(plaintext)


def digest_of(plaintext: str) -> str:
    """Return the token's SHA-256 digest in lowercase hexadecimal."""
    return hashlib.sha256(plaintext.encode()).hexdigest()
