"""The checkpoint format (c2sp.org/tlog-checkpoint). See ``notes`` for signing."""

import base64
import binascii
import re
from dataclasses import dataclass
from typing import Final

from audit.tlog.errors import MalformedDocument
from audit.tlog.merkle import EMPTY_ROOT, HASH_SIZE

MAX_TREE_SIZE: Final = 2**63 - 1
_NUMBER_PATTERN: Final = re.compile(r"0|[1-9][0-9]{0,18}")
_ORIGIN_PATTERN: Final = re.compile(r"[^\s+\x00-\x1f\x7f]+")


@dataclass(frozen=True)
class Checkpoint:
    """A log's name with the size and root hash of its tree.

    Attributes:
        origin: The log's name, a URL without a scheme. Also the name of its keys.
        size: The number of entries.
        root: The 32-byte root hash.
    """

    origin: str
    size: int
    root: bytes

    @property
    def text(self) -> str:
        """The three signed lines. Extension lines are omitted because they are not auditable."""
        return f"{self.origin}\n{self.size}\n{to_base64(self.root)}\n"

    @classmethod
    def from_text(cls, text: str) -> Checkpoint:
        """Parse a checkpoint, ignoring extension lines.

        Raises:
            MalformedDocument: The text is not a valid checkpoint.
        """
        lines = text.split("\n")
        if len(lines) < 4 or lines[-1]:  # noqa: PLR2004 -- three lines and the end of the last
            raise MalformedDocument(
                "A checkpoint must have at least three lines, each ending with a newline."
            )
        origin, size, root = lines[:3]
        validate_key_name(origin)
        checkpoint = cls(origin, parse_decimal(size), from_base64(root))
        if len(checkpoint.root) != HASH_SIZE:
            raise MalformedDocument(
                f"The root hash must have {HASH_SIZE} bytes, not {len(checkpoint.root)}."
            )
        if checkpoint.size == 0 and checkpoint.root != EMPTY_ROOT:
            raise MalformedDocument(
                "The root of an empty tree must be the hash of the empty string."
            )
        return checkpoint


def validate_key_name(name: str) -> None:
    """Check that a log or key name is not empty and contains no spaces or ``+``.

    Raises:
        MalformedDocument: The name is invalid.
    """
    if not _ORIGIN_PATTERN.fullmatch(name):
        raise MalformedDocument(
            f"Invalid log or key name {name!r:.80}. It must not be empty or contain spaces or plus signs."
        )


def parse_decimal(text: str) -> int:
    """Parse an ASCII decimal number without leading zeros.

    Raises:
        MalformedDocument: The text is invalid or exceeds 63 bits.
    """
    if not _NUMBER_PATTERN.fullmatch(text) or int(text) > MAX_TREE_SIZE:
        raise MalformedDocument(f"{text!r:.40} is not a decimal number without leading zeros.")
    return int(text)


def to_base64(data: bytes) -> str:
    """Encode as padded Base64 (RFC 4648, section 4)."""
    return base64.b64encode(data).decode()


def from_base64(text: str) -> bytes:
    """Decode canonical Base64.

    Raises:
        MalformedDocument: The text is invalid or not canonical.
    """
    try:
        data = base64.b64decode(text.encode("ascii"), validate=True)
    except (binascii.Error, UnicodeEncodeError) as error:
        raise MalformedDocument(f"{text!r:.80} is not valid Base64.") from error
    if to_base64(data) != text:
        raise MalformedDocument(f"{text!r:.80} is not canonical Base64.")
    return data
