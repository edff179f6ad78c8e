"""Standard Webhooks signatures and signing secrets.

``webhook-signature`` is ``v1,`` followed by the Base64 HMAC-SHA256 of ``id.timestamp.body``. The ID
stays the same on retries, so receivers can deduplicate. An operator mounts each secret as a file,
and the configuration refers to it by name.
"""

import base64
import binascii
import hmac
import re
from pathlib import Path
from typing import Final

from common.secret_names import mask_name

SECRET_NAME_PATTERN: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,98}[A-Za-z0-9]")
_PREFIX: Final = "whsec_"


class SecretUnreadable(Exception):
    """A secret is missing or invalid. The message never includes its contents."""


def sign_webhook(secret: bytes, message_id: str, timestamp: str, body: bytes) -> str:
    """Return the ``webhook-signature`` header of a message."""
    signed = message_id.encode() + b"." + timestamp.encode() + b"." + body
    return "v1," + base64.b64encode(hmac.digest(secret, signed, "sha256")).decode()


def get_secret_path(directory: str, name: str) -> Path:
    """Return the path of a secret file.

    Raises:
        SecretUnreadable: No directory is configured, or the name is invalid.
    """
    if not directory:
        raise SecretUnreadable("No secrets directory is configured.")
    if not SECRET_NAME_PATTERN.fullmatch(name):
        raise SecretUnreadable(f"{mask_name(name)!r:.120} is not a valid secret file name.")
    return Path(directory) / name


def read_secret(directory: str, name: str) -> str:
    """Return the contents of a secret file without surrounding whitespace.

    Raises:
        SecretUnreadable: The file is unreadable or empty.
    """
    try:
        text = get_secret_path(directory, name).read_text(encoding="utf-8").strip()
    except (OSError, UnicodeDecodeError) as error:
        raise SecretUnreadable(f"Cannot read the secret {mask_name(name)}.") from error
    if not text:
        raise SecretUnreadable(f"The secret {mask_name(name)} is empty.")
    return text


def read_signing_secret(directory: str, name: str) -> bytes:
    """Read a signing secret, stored either as plain text or as ``whsec_`` followed by Base64.

    Raises:
        SecretUnreadable: The file is unreadable, empty or not valid Base64.
    """
    return decode_signing_secret(read_secret(directory, name), name)


def decode_signing_secret(text: str, name: str = "") -> bytes:
    """Decode the text of a signing secret. ``name`` is used in error messages.

    Raises:
        SecretUnreadable: The part after ``whsec_`` is empty or not valid Base64.
    """
    if not text.startswith(_PREFIX):
        return text.encode()
    label = f"The secret {mask_name(name)}".strip()
    try:
        secret = base64.b64decode(text.removeprefix(_PREFIX), validate=True)
    except binascii.Error as error:
        raise SecretUnreadable(f"{label} is not valid Base64 after {_PREFIX}.") from error
    if not secret:
        raise SecretUnreadable(f"{label} is empty.")
    return secret
