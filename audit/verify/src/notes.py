"""Verifier keys, signed notes and checkpoints (C2SP signed-note, tlog-checkpoint)."""

from __future__ import annotations

import hashlib
import re
import struct
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from audit.verify.src.crypto import Ed25519PublicKey, InvalidSignature
from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.merkle import EMPTY_ROOT, HASH_SIZE
from audit.verify.src.parsing import decode_base64, parse_decimal

ED25519, COSIGNATURE, ML_DSA_COSIGNATURE = 0x01, 0x04, 0x06
_KEY_SIZE = {ED25519: 32, COSIGNATURE: 32, ML_DSA_COSIGNATURE: 1312}


@dataclass(frozen=True)
class Key:
    """A verifier key: ``name+hash+base64(type || key)``."""

    name: str
    type: int
    public: bytes

    @property
    def id(self) -> bytes:
        """The four bytes that identify the key in signature lines."""
        text = self.name.encode() + b"\n" + bytes([self.type]) + self.public
        return hashlib.sha256(text).digest()[:4]

    @classmethod
    def parse(cls, text: str) -> Key:
        parts = text.strip().split("+", 2)
        if len(parts) != 3 or not parts[0]:
            raise CheckFailed(f"{text!r:.80} is not a valid verifier key.")
        data = decode_base64(parts[2])
        if not data or _KEY_SIZE.get(data[0]) != len(data) - 1:
            raise CheckFailed(f"The verifier key {parts[0]:.80} has an unsupported type.")
        key = cls(parts[0], data[0], data[1:])
        if key.id.hex() != parts[1]:
            raise CheckFailed(
                f"The hash in the verifier key {parts[0]:.80} does not match the key."
            )
        return key

    def __str__(self) -> str:
        return f"{self.name}+{self.id.hex()}"

    def verify(self, text: str, payload: bytes) -> int | None:
        """Verify a signature on a note and return its time if it is a cosignature."""
        time = None
        if self.type != ED25519:
            if len(payload) < 8:
                raise CheckFailed(f"The cosignature of {self} is truncated.")
            time, payload = int.from_bytes(payload[:8], "big"), payload[8:]
        _verify_signature(self, payload, _build_signed_message(self, text, time or 0))
        return time


def _build_signed_message(key: Key, text: str, time: int) -> bytes:
    if key.type == ED25519:
        return text.encode()
    if key.type == COSIGNATURE:
        return f"cosignature/v1\ntime {time}\n{text}".encode()
    checkpoint = Checkpoint.from_text(text)
    return b"".join(
        (
            b"subtree/v1\n\x00",
            _prefix_length(key.name),
            struct.pack(">Q", time),
            _prefix_length(checkpoint.origin),
            struct.pack(">QQ", 0, checkpoint.size),
            checkpoint.root,
        )
    )


def _prefix_length(text: str) -> bytes:
    data = text.encode()
    if len(data) > 255:
        raise CheckFailed(f"The name {text:.40}… is longer than 255 bytes.")
    return bytes([len(data)]) + data


def _verify_signature(key: Key, signature: bytes, message: bytes) -> None:
    if Ed25519PublicKey is None:
        raise MissingInput(
            "Verifying signatures requires the `cryptography` package. Run: pip install cryptography"
        )
    try:
        if key.type == ML_DSA_COSIGNATURE:
            _ml_dsa_key(key.public).verify(signature, message)
        else:
            Ed25519PublicKey.from_public_bytes(key.public).verify(signature, message)
    except InvalidSignature:
        raise CheckFailed(f"The signature of {key} does not match the text.") from None


def _ml_dsa_key(public: bytes) -> Any:
    try:
        from cryptography.hazmat.primitives.asymmetric import mldsa  # noqa: PLC0415 -- newer releases
    except ImportError:
        raise MissingInput("ML-DSA-44 signatures need a newer release of `cryptography`.") from None
    return mldsa.MLDSA44PublicKey.from_public_bytes(public)


@dataclass(frozen=True)
class Note:
    """A signed note: its text, and (name, key id, payload) of each signature line."""

    text: str
    signatures: tuple[tuple[str, bytes, bytes], ...]

    @classmethod
    def parse(cls, raw: bytes) -> Note:
        """Parse a signed note without verifying it."""
        try:
            decoded = raw.decode()
        except UnicodeDecodeError:
            raise CheckFailed("A signed note must be UTF-8 text.") from None
        if re.search(r"[\x00-\x09\x0b-\x1f]", decoded):
            raise CheckFailed(
                "A signed note must not contain control characters other than newlines."
            )
        text, separator, signature_block = decoded.rpartition("\n\n")
        if not separator or not signature_block.endswith("\n"):
            raise CheckFailed(
                "A signed note must consist of text, an empty line and signature lines."
            )
        lines = signature_block[:-1].split("\n")
        if len(lines) > 100:
            raise CheckFailed("A note must not have more than 100 signatures.")
        return cls(text + "\n", tuple(cls._parse_line(line) for line in lines))

    @staticmethod
    def _parse_line(line: str) -> tuple[str, bytes, bytes]:
        match = re.fullmatch(r"\u2014 ([^\s+]+) (\S+)", line)
        if match is None:
            raise CheckFailed(f"{line!r:.80} is not a valid signature line.")
        data = decode_base64(match[2])
        if len(data) <= 4:
            raise CheckFailed(f"The signature of {match[1]:.80} is empty.")
        return match[1], data[:4], data[4:]

    def signed_by(self, keys: Iterable[Key]) -> list[tuple[Key, int | None]]:
        """Return the given keys that signed the note. Raises if one of their signatures is invalid."""
        return [
            (key, key.verify(self.text, payload))
            for name, key_id, payload in self.signatures
            for key in keys
            if (name, key_id) == (key.name, key.id)
        ]


@dataclass(frozen=True)
class Checkpoint:
    """A log's name, the size of its tree, and its root."""

    origin: str
    size: int
    root: bytes

    @classmethod
    def from_text(cls, text: str) -> Checkpoint:
        lines = text.split("\n")
        if len(lines) < 4 or lines[-1] or not lines[0]:
            raise CheckFailed(
                "A checkpoint must have at least three lines, each ending with a newline."
            )
        checkpoint = cls(lines[0], parse_decimal(lines[1]), decode_base64(lines[2]))
        if len(checkpoint.root) != HASH_SIZE or (
            checkpoint.size == 0 and checkpoint.root != EMPTY_ROOT
        ):
            raise CheckFailed("The checkpoint's root hash is invalid.")
        return checkpoint
