"""Wrap subject keys with a master secret that is never stored in the database.

``settings.PRIVACY_KEY`` contains one or more secrets separated by whitespace. The first wraps and
all of them unwrap. To rotate, prepend a new secret and run ``manage.py rewrap_subject_keys``.

A wrapped key is ``id[4] || nonce[12] || AES-256-GCM(subject key)``. The ID identifies the secret.
The subject is associated data, so keys cannot be swapped between subjects.
"""

import hashlib
import secrets
from dataclasses import dataclass
from functools import cache
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

from audit.privacy.errors import WrongPrivacyKey

KEY_BYTES: Final = 32

_ID_BYTES: Final = 4
_NONCE_BYTES: Final = 12
_MIN_SECRET_LENGTH: Final = 32


@dataclass(frozen=True, repr=False)
class _WrappingKey:
    id: bytes
    cipher: AESGCM

    def __repr__(self) -> str:
        return f"<wrapping key {self.id.hex()}>"


class DataKey:
    """A subject's key, hidden from ``repr``.

    Attributes:
        raw: The 32 key bytes.
        cipher: The AES-256-GCM cipher, cached because it is slow to set up.
    """

    __slots__ = ("cipher", "raw")

    def __init__(self, raw: bytes) -> None:
        self.raw = raw
        self.cipher = AESGCM(raw)

    def __repr__(self) -> str:
        return "<subject key>"


def new_wrapped_key(subject: str) -> tuple[DataKey, bytes]:
    """Generate a subject key and return it both plain and wrapped."""
    key = DataKey(secrets.token_bytes(KEY_BYTES))
    return key, wrap_key(subject, key)


def wrap_key(subject: str, key: DataKey) -> bytes:
    """Encrypt a subject key for storage."""
    wrapper = _get_wrapping_keys(settings.PRIVACY_KEY)[0]
    nonce = secrets.token_bytes(_NONCE_BYTES)
    return wrapper.id + nonce + wrapper.cipher.encrypt(nonce, key.raw, subject.encode())


def unwrap_key(subject: str, wrapped: bytes) -> DataKey:
    """Decrypt a stored subject key.

    Raises:
        WrongPrivacyKey: No configured secret decrypts the key.
    """
    for wrapper in _get_wrapping_keys(settings.PRIVACY_KEY):
        if wrapper.id == wrapped[:_ID_BYTES]:
            nonce, ciphertext = (
                wrapped[_ID_BYTES : _ID_BYTES + _NONCE_BYTES],
                wrapped[_ID_BYTES + _NONCE_BYTES :],
            )
            try:
                return DataKey(wrapper.cipher.decrypt(nonce, ciphertext, subject.encode()))
            except InvalidTag:
                continue
    raise WrongPrivacyKey


def uses_current_secret(wrapped: bytes) -> bool:
    """Return whether the key was wrapped with the first secret."""
    return wrapped[:_ID_BYTES] == _get_wrapping_keys(settings.PRIVACY_KEY)[0].id


@cache
def _get_wrapping_keys(secret: str) -> tuple[_WrappingKey, ...]:
    values = secret.split()
    if not values or any(len(value) < _MIN_SECRET_LENGTH for value in values):
        raise ImproperlyConfigured(
            f"Each secret in PRIVACY_KEY must have at least {_MIN_SECRET_LENGTH} random characters."
        )
    return tuple(_derive_wrapping_key(value) for value in values)


def _derive_wrapping_key(secret: str) -> _WrappingKey:
    derive = HKDF(
        algorithm=SHA256(), length=KEY_BYTES, salt=None, info=b"gatehouse subject keys v1"
    )
    key = derive.derive(secret.encode())
    return _WrappingKey(
        hashlib.sha256(b"gatehouse wrapping key" + key).digest()[:_ID_BYTES], AESGCM(key)
    )
