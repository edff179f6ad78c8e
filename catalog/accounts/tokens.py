"""Generate and hash API tokens."""

import hashlib
import re
import secrets
from typing import Final

TOKEN_PATTERN: Final = re.compile(r"gh_[A-Za-z0-9_-]{43}")
"""``gh_`` and 256 random bits in base64url."""

_PREFIX_LENGTH: Final = 11


def generate_token() -> tuple[str, str, str]:
    """Return a new token, its displayable prefix, and the digest to store.

    The token is shown to its owner once. With 256 random bits it needs no slow hash.
    """
    plaintext = f"gh_{secrets.token_urlsafe(32)}"
    return plaintext, plaintext[:_PREFIX_LENGTH], hash_token(plaintext)


def hash_token(plaintext: str) -> str:
    """Return the token's SHA-256 digest in lowercase hexadecimal."""
    return hashlib.sha256(plaintext.encode()).hexdigest()
