"""Keys of signed notes (c2sp.org/signed-note, c2sp.org/tlog-cosignature).

A verifier key is public: ``name+hash+base64(type || key)``. A signer key is the secret form of Go's
``sumdb/note``: ``PRIVATE+KEY+name+hash+base64(type || seed)``; we write ML-DSA-44 seeds the same way.
"""

import hashlib
import os
import struct
from dataclasses import dataclass
from enum import IntEnum
from typing import Final

from cryptography.exceptions import InvalidSignature as CryptographyInvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PrivateKey, MLDSA44PublicKey

from audit.tlog.checkpoints import Checkpoint, from_base64, to_base64, validate_key_name
from audit.tlog.errors import InvalidSignature, MalformedDocument

SEED_SIZE: Final = 32
_PRIVATE_KEY_PREFIX: Final = "PRIVATE+KEY+"
_TIME: Final = struct.Struct(">Q")
_SUBTREE: Final = b"subtree/v1\n\x00"


class SignatureType(IntEnum):
    """The signature algorithm, stored as the first byte of an encoded key."""

    ED25519 = 0x01
    ED25519_COSIGNATURE = 0x04
    ML_DSA_44_COSIGNATURE = 0x06

    @property
    def is_cosignature(self) -> bool:
        """Whether signatures of this type include a timestamp."""
        return self is not SignatureType.ED25519


_PUBLIC_SIZE: Final = {
    SignatureType.ED25519: 32,
    SignatureType.ED25519_COSIGNATURE: 32,
    SignatureType.ML_DSA_44_COSIGNATURE: 1312,
}


@dataclass(frozen=True)
class VerifierKey:
    """A named public key."""

    name: str
    type: SignatureType
    public: bytes

    @property
    def key_id(self) -> bytes:
        """The four bytes that identify the key in signature lines."""
        return _key_id(self.name, self.type, self.public)

    @classmethod
    def parse(cls, vkey: str) -> VerifierKey:
        """Parse a verifier key.

        Raises:
            MalformedDocument: The key is invalid or has an unsupported type.
        """
        name, key_id, encoded = _split_key(vkey)
        kind, public = _decode_typed_key(encoded)
        if len(public) != _PUBLIC_SIZE[kind]:
            raise MalformedDocument(
                f"The key {name} must have {_PUBLIC_SIZE[kind]} bytes, not {len(public)}."
            )
        key = cls(name, kind, public)
        if key.key_id.hex() != key_id:
            raise MalformedDocument(f"The hash in the key {name} does not match the key.")
        return key

    def __str__(self) -> str:
        return f"{self.name}+{self.key_id.hex()}+{to_base64(bytes([self.type]) + self.public)}"

    def verify(self, text: str, signature: bytes) -> int | None:
        """Verify a signature on a note's text.

        Returns:
            The POSIX time of a cosignature, or None for other signatures.

        Raises:
            InvalidSignature: The signature does not match the key and text.
        """
        time: int | None = None
        if self.type.is_cosignature:
            if len(signature) < _TIME.size:
                raise InvalidSignature(f"The cosignature of {self.name} is truncated.")
            (time,) = _TIME.unpack_from(signature)
            signature = signature[_TIME.size :]
        try:
            message = _build_signed_message(self.type, self.name, text, time or 0)
            self._public_key().verify(signature, message)
        except (CryptographyInvalidSignature, MalformedDocument) as error:
            raise InvalidSignature(
                f"The signature of {self.name} does not match this text and the key {self.key_id.hex()}."
            ) from error
        return time

    def _public_key(self) -> Ed25519PublicKey | MLDSA44PublicKey:
        if self.type is SignatureType.ML_DSA_44_COSIGNATURE:
            return MLDSA44PublicKey.from_public_bytes(self.public)
        return Ed25519PublicKey.from_public_bytes(self.public)


@dataclass(frozen=True, repr=False)
class SigningKey:
    """A named private key. The secret is hidden from ``repr``."""

    name: str
    type: SignatureType
    seed: bytes

    @classmethod
    def generate(cls, name: str, kind: SignatureType = SignatureType.ED25519) -> SigningKey:
        """Generate a new key.

        Raises:
            MalformedDocument: The name is invalid.
        """
        validate_key_name(name)
        return cls(name, kind, os.urandom(SEED_SIZE))

    @classmethod
    def parse(cls, text: str) -> SigningKey:
        """Parse an encoded signer key.

        Raises:
            MalformedDocument: The key is invalid. The message never includes the secret.
        """
        if not text.startswith(_PRIVATE_KEY_PREFIX):
            raise MalformedDocument("A signer key must start with PRIVATE+KEY+.")
        try:
            name, key_id, encoded = _split_key(text.removeprefix(_PRIVATE_KEY_PREFIX))
            kind, seed = _decode_typed_key(encoded)
        except MalformedDocument:
            raise MalformedDocument(
                "The signer key is not in the form PRIVATE+KEY+name+hash+key."
            ) from None
        if len(seed) != SEED_SIZE:
            raise MalformedDocument(
                f"The seed of the signer key {name} must have {SEED_SIZE} bytes."
            )
        key = cls(name, kind, seed)
        if key.verifier.key_id.hex() != key_id:
            raise MalformedDocument(f"The hash in the signer key {name} does not match the key.")
        return key

    def with_name(self, name: str) -> SigningKey:
        """Return the same secret under a new name, which verifiers treat as a different key."""
        validate_key_name(name)
        return SigningKey(name, self.type, self.seed)

    @property
    def encoded(self) -> str:
        """The private key in its file format."""
        encoded = to_base64(bytes([self.type]) + self.seed)
        return f"{_PRIVATE_KEY_PREFIX}{self.name}+{self.verifier.key_id.hex()}+{encoded}"

    @property
    def verifier(self) -> VerifierKey:
        return VerifierKey(self.name, self.type, self._key().public_key().public_bytes_raw())

    def sign(self, text: str, *, at: int = 0) -> bytes:
        """Sign a note's text.

        Args:
            text: The note's text, which must be a checkpoint for a cosignature.
            at: The POSIX time to include in a cosignature.

        Raises:
            MalformedDocument: A cosignature was requested for text that is not a checkpoint.
        """
        signature = self._key().sign(_build_signed_message(self.type, self.name, text, at))
        return _TIME.pack(at) + signature if self.type.is_cosignature else signature

    def _key(self) -> Ed25519PrivateKey | MLDSA44PrivateKey:
        if self.type is SignatureType.ML_DSA_44_COSIGNATURE:
            return MLDSA44PrivateKey.from_seed_bytes(self.seed)
        return Ed25519PrivateKey.from_private_bytes(self.seed)

    def __repr__(self) -> str:
        return f"<SigningKey {self.verifier.name}+{self.verifier.key_id.hex()}>"


def _build_signed_message(kind: SignatureType, name: str, text: str, time: int) -> bytes:
    match kind:
        case SignatureType.ED25519:
            return text.encode()
        case SignatureType.ED25519_COSIGNATURE:
            Checkpoint.from_text(text)
            return f"cosignature/v1\ntime {time}\n{text}".encode()
        case SignatureType.ML_DSA_44_COSIGNATURE:
            checkpoint = Checkpoint.from_text(text)
            start, end = _TIME.pack(0), _TIME.pack(checkpoint.size)
            origin = _prefix_length(checkpoint.origin)
            return (
                _SUBTREE
                + _prefix_length(name)
                + _TIME.pack(time)
                + origin
                + start
                + end
                + checkpoint.root
            )


def _prefix_length(text: str) -> bytes:
    data = text.encode()
    if len(data) > 255:  # noqa: PLR2004 -- the largest one-byte length
        raise MalformedDocument(f"The name {text[:40]}… is longer than 255 bytes.")
    return bytes([len(data)]) + data


def _key_id(name: str, kind: SignatureType, public: bytes) -> bytes:
    return hashlib.sha256(name.encode() + b"\n" + bytes([kind]) + public).digest()[:4]


def _split_key(text: str) -> tuple[str, str, str]:
    # Only the Base64 part can contain a plus sign.
    parts = text.split("+", 2)
    if len(parts) != 3:  # noqa: PLR2004 -- name, hash, key
        raise MalformedDocument(f"{text!r:.80} is not in the form name+hash+key.")
    validate_key_name(parts[0])
    return parts[0], parts[1], parts[2]


def _decode_typed_key(encoded: str) -> tuple[SignatureType, bytes]:
    data = from_base64(encoded)
    try:
        return SignatureType(data[0]), data[1:]
    except (ValueError, IndexError) as error:
        raise MalformedDocument("The key type is not supported.") from error
