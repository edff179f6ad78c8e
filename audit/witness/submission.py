"""The body of an ``add-checkpoint`` request."""

from dataclasses import dataclass
from typing import Final

from audit.tlog.checkpoints import from_base64, parse_decimal, to_base64
from audit.tlog.errors import MalformedDocument

MAX_PROOF_HASHES: Final = 63
ADD_CHECKPOINT_PATH: Final = "/add-checkpoint"
SIZE_CONTENT_TYPE: Final = "text/x.tlog.size"
_OLD_SIZE_PREFIX: Final = "old "


@dataclass(frozen=True)
class CheckpointSubmission:
    """A checkpoint with a proof that it extends the witness's last checkpoint.

    Attributes:
        old: The size that the witness last cosigned, or 0.
        path: The consistency proof from that size. Empty if ``old`` is 0.
        checkpoint: The exact bytes of the signed checkpoint.
    """

    old: int
    path: tuple[bytes, ...]
    checkpoint: bytes

    def __bytes__(self) -> bytes:
        lines = [f"{_OLD_SIZE_PREFIX}{self.old}", *map(to_base64, self.path), "", ""]
        return "\n".join(lines).encode() + self.checkpoint

    @classmethod
    def parse(cls, raw: bytes) -> CheckpointSubmission:
        """Parse a request body without verifying it.

        Raises:
            MalformedDocument: The body is invalid.
        """
        head, separator, checkpoint = raw.partition(b"\n\n")
        if not separator:
            raise MalformedDocument("An empty line must precede the checkpoint.")
        try:
            first, *hashes = head.decode("ascii").split("\n")
        except UnicodeDecodeError as error:
            raise MalformedDocument("The lines before the checkpoint must be ASCII.") from error
        if not first.startswith(_OLD_SIZE_PREFIX):
            raise MalformedDocument("The first line must be `old` followed by a size.")
        if len(hashes) > MAX_PROOF_HASHES:
            raise MalformedDocument(
                f"A consistency proof must not have more than {MAX_PROOF_HASHES} hashes."
            )
        return cls(
            parse_decimal(first.removeprefix(_OLD_SIZE_PREFIX)),
            tuple(map(from_base64, hashes)),
            checkpoint,
        )
