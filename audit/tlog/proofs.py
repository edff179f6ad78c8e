"""Inclusion proofs that can be verified offline (c2sp.org/tlog-proof)."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from audit.tlog.checkpoints import Checkpoint, from_base64, parse_decimal, to_base64
from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import VerifierKey
from audit.tlog.merkle import check_inclusion, leaf_hash
from audit.tlog.notes import VerifiedSignature, open_checkpoint

PROOF_FORMAT_HEADER: Final = "c2sp.org/tlog-proof@v1"
MAX_PROOF_HASHES: Final = 63


@dataclass(frozen=True)
class InclusionProof:
    """The contents of a ``.tlog-proof`` file.

    Attributes:
        index: The entry's zero-based index.
        path: The hashes from the leaf's sibling to the root's child.
        checkpoint: The exact bytes of the signed checkpoint.
        extra: Opaque, unauthenticated data.
    """

    index: int
    path: tuple[bytes, ...]
    checkpoint: bytes
    extra: bytes | None = None

    def __bytes__(self) -> bytes:
        lines = [PROOF_FORMAT_HEADER]
        if self.extra is not None:
            lines.append(f"extra {to_base64(self.extra)}")
        lines += [f"index {self.index}", *map(to_base64, self.path), "", ""]
        return "\n".join(lines).encode() + self.checkpoint

    @classmethod
    def parse(cls, raw: bytes) -> InclusionProof:
        """Parse a proof without verifying it.

        Raises:
            MalformedDocument: The proof is invalid.
        """
        head, separator, checkpoint = raw.partition(b"\n\n")
        if not separator:
            raise MalformedDocument("A proof must have an empty line before its checkpoint.")
        try:
            lines = head.decode("ascii").split("\n")
        except UnicodeDecodeError as error:
            raise MalformedDocument(
                "The lines before a proof's checkpoint must be ASCII."
            ) from error
        if lines.pop(0) != PROOF_FORMAT_HEADER:
            raise MalformedDocument(f"A proof must start with the line {PROOF_FORMAT_HEADER}.")
        extra = None
        if lines and lines[0].startswith("extra "):
            extra = from_base64(lines.pop(0).removeprefix("extra "))
        if not lines or not lines[0].startswith("index "):
            raise MalformedDocument("A proof must have an index line.")
        index = parse_decimal(lines.pop(0).removeprefix("index "))
        if len(lines) > MAX_PROOF_HASHES:
            raise MalformedDocument(f"A proof must not have more than {MAX_PROOF_HASHES} hashes.")
        return cls(index, tuple(map(from_base64, lines)), checkpoint, extra)

    def verify(
        self, entry: bytes, keys: Iterable[VerifierKey]
    ) -> tuple[Checkpoint, list[VerifiedSignature]]:
        """Verify that the entry is in a tree signed by a known key.

        Returns:
            The checkpoint and its verified signatures.

        Raises:
            TlogError: The proof is invalid.
        """
        checkpoint, verified, _ = open_checkpoint(self.checkpoint, keys)
        leaf = leaf_hash(entry)
        check_inclusion(self.index, checkpoint.size, leaf, self.path, checkpoint.root)
        return checkpoint, verified
