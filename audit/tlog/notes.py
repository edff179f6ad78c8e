"""Signed notes (c2sp.org/signed-note): a text followed by signature lines."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from audit.tlog.checkpoints import Checkpoint, from_base64, to_base64, validate_key_name
from audit.tlog.errors import InvalidSignature, MalformedDocument
from audit.tlog.keys import SigningKey, VerifierKey

MAX_SIGNATURES: Final = 100
"""A verifier must accept 16; Go's reader stops at 100."""

_CONTROL: Final = re.compile(r"[\x00-\x09\x0b-\x1f]")
_LINE: Final = re.compile(r"\u2014 (\S+) (\S+)")
_ID_SIZE: Final = 4


@dataclass(frozen=True)
class Signature:
    """One signature line. ``key_id`` has four bytes; ``payload`` is what follows it."""

    name: str
    key_id: bytes
    payload: bytes

    def __str__(self) -> str:
        return f"\u2014 {self.name} {to_base64(self.key_id + self.payload)}\n"

    @classmethod
    def from_line(cls, line: str) -> Signature:
        """Parse a signature line without its newline.

        Raises:
            MalformedDocument: The line is invalid.
        """
        match = _LINE.fullmatch(line)
        if match is None:
            raise MalformedDocument(f"{line!r:.80} is not a valid signature line.")
        validate_key_name(match[1])
        data = from_base64(match[2])
        if len(data) <= _ID_SIZE:
            raise MalformedDocument(f"The signature of {match[1]} is empty.")
        return cls(match[1], data[:_ID_SIZE], data[_ID_SIZE:])

    def is_by(self, key: VerifierKey) -> bool:
        """Return whether the line names this key. Does not verify the signature."""
        return (self.name, self.key_id) == (key.name, key.key_id)


@dataclass(frozen=True)
class VerifiedSignature:
    """A verified signature.

    Attributes:
        key: The signer's key.
        time: The POSIX time of a cosignature, or None.
    """

    key: VerifierKey
    time: int | None


@dataclass(frozen=True)
class Note:
    """A text, which ends with a newline, and its signatures."""

    text: str
    signatures: tuple[Signature, ...]

    def __bytes__(self) -> bytes:
        return (self.text + "\n" + "".join(map(str, self.signatures))).encode()

    @classmethod
    def parse(cls, raw: bytes) -> Note:
        """Parse a signed note without verifying it.

        Raises:
            MalformedDocument: The note is invalid.
        """
        try:
            decoded = raw.decode()
        except UnicodeDecodeError as error:
            raise MalformedDocument("A signed note must be UTF-8 text.") from error
        if _CONTROL.search(decoded):
            raise MalformedDocument(
                "A signed note must not contain control characters other than newlines."
            )
        text, separator, signature_block = decoded.rpartition("\n\n")
        if not separator or not signature_block.endswith("\n"):
            raise MalformedDocument(
                "A signed note must consist of text, an empty line and signature lines."
            )
        lines = signature_block[:-1].split("\n")
        if len(lines) > MAX_SIGNATURES:
            raise MalformedDocument(f"A note must not have more than {MAX_SIGNATURES} signatures.")
        return cls(text + "\n", tuple(Signature.from_line(line) for line in lines))

    def verify(self, keys: Iterable[VerifierKey]) -> list[VerifiedSignature]:
        """Verify and return the signatures by known keys, ignoring all others.

        Raises:
            InvalidSignature: A known key's signature is invalid, or no known key signed.
        """
        known_keys = list(keys)
        verified = [
            VerifiedSignature(key, key.verify(self.text, signature.payload))
            for signature in self.signatures
            for key in known_keys
            if signature.is_by(key)
        ]
        if not verified:
            names = ", ".join(f"{key.name}+{key.key_id.hex()}" for key in known_keys) or "no key"
            raise InvalidSignature(f"The note is not signed by a trusted key ({names}).")
        return verified

    def with_signatures(self, signatures: Iterable[Signature]) -> Note:
        """Return the note with added signatures, which replace earlier ones by the same keys."""
        new = list(signatures)
        replaced = {(signature.name, signature.key_id) for signature in new}
        retained = [
            signature
            for signature in self.signatures
            if (signature.name, signature.key_id) not in replaced
        ]
        return replace(self, signatures=(*retained, *new))


def sign_checkpoint(checkpoint: Checkpoint, keys: Sequence[SigningKey], *, at: int) -> Note:
    """Sign a checkpoint with every key. ``at`` is the POSIX time for cosignatures."""
    signatures = [
        Signature(key.name, key.verifier.key_id, key.sign(checkpoint.text, at=at)) for key in keys
    ]
    return Note(checkpoint.text, tuple(signatures))


def open_checkpoint(
    raw: bytes, keys: Iterable[VerifierKey]
) -> tuple[Checkpoint, list[VerifiedSignature], Note]:
    """Parse a signed checkpoint and verify its signatures by known keys.

    Raises:
        MalformedDocument: The checkpoint is invalid.
        InvalidSignature: A known key's signature is invalid, or no known key signed.
    """
    note = Note.parse(raw)
    verified = note.verify(keys)
    return Checkpoint.from_text(note.text), verified, note
