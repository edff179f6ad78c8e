"""Encrypt private values as ``{subjects: {field: base64(nonce || AES-256-GCM)}}``.

The plaintext is ``salt[32] || value``, with the subjects and field as associated data. A value
about several users is encrypted with a key derived from all their keys, so destroying any one
erases it.
"""

import base64
import hashlib
import secrets
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import structlog
from cryptography.exceptions import InvalidTag

from audit.privacy.wrapping import DataKey

SALT_BYTES: Final = 32
_NONCE_BYTES: Final = 12
_SUBJECT_SEPARATOR: Final = " "

log = structlog.get_logger(__name__)

EncryptedValues = dict[str, dict[str, str]]
SubjectKeys = Mapping[str, DataKey | None]


@dataclass(frozen=True, repr=False, slots=True)
class Private:
    """A private value with its salt and data subjects."""

    field: str
    salt: bytes
    value: str
    subjects: tuple[str, ...]


def seal(values: Sequence[Private], keys: SubjectKeys) -> EncryptedValues:
    """Encrypt values with their subjects' keys, omitting those of erased subjects."""
    sealed: EncryptedValues = {}
    nonces = secrets.token_bytes(_NONCE_BYTES * len(values))
    for index, private in enumerate(values):
        owner = _SUBJECT_SEPARATOR.join(private.subjects)
        key = _get_owner_key(owner, keys)
        if key is None:
            continue
        nonce = nonces[index * _NONCE_BYTES : (index + 1) * _NONCE_BYTES]
        plaintext = private.salt + private.value.encode()
        ciphertext = key.cipher.encrypt(
            nonce, plaintext, _build_associated_data(owner, private.field)
        )
        sealed.setdefault(owner, {})[private.field] = base64.b64encode(nonce + ciphertext).decode()
    return sealed


def unseal(sealed: Mapping[str, Mapping[str, str]], keys: SubjectKeys) -> Iterator[Private]:
    """Yield the values that can still be decrypted."""
    for owner, fields in sealed.items():
        key = _get_owner_key(owner, keys)
        if key is None:
            continue
        for field, text in fields.items():
            try:
                raw = base64.b64decode(text)
                plaintext = key.cipher.decrypt(
                    raw[:_NONCE_BYTES], raw[_NONCE_BYTES:], _build_associated_data(owner, field)
                )
            except InvalidTag, ValueError:
                # The ciphertext was moved, modified or inserted directly. The value is lost, but
                # the page must still render.
                log.exception("disclosure_is_not_what_was_sealed", subjects=owner, field=field)
                continue
            yield Private(
                field,
                plaintext[:SALT_BYTES],
                plaintext[SALT_BYTES:].decode(),
                split_subjects(owner),
            )


def split_subjects(owner: str) -> tuple[str, ...]:
    """Split an owner string into its subjects' pseudonyms."""
    return tuple(owner.split(_SUBJECT_SEPARATOR))


def _get_owner_key(owner: str, keys: SubjectKeys) -> DataKey | None:
    if _SUBJECT_SEPARATOR not in owner:
        return keys.get(owner)
    joint = hashlib.sha256(b"gatehouse joint key")
    for subject in split_subjects(owner):
        part = keys.get(subject)
        if part is None:
            return None
        joint.update(part.raw)
    return DataKey(joint.digest())


def _build_associated_data(owner: str, field: str) -> bytes:
    return f"gatehouse disclosure v1\x00{owner}\x00{field}".encode()
