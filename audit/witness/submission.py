"""The body of an ``add-checkpoint`` request."""

from dataclasses import dataclass
from typing import Final

from audit.tlog.checkpoints import number_of, of_base64, to_base64
from audit.tlog.errors import Malformed

LONGEST_PATH: Final = 63
PATH: Final = "/add-checkpoint"
SIZE_TYPE: Final = "text/x.tlog.size"
_OLD: Final = "old "


@dataclass(frozen=True)
class Submission:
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
        lines = [f"{_OLD}{self.old}", *map(to_base64, self.path), "", ""]
        return "\n".join(lines).encode() + self.checkpoint

    @classmethod
    def of(cls, raw: bytes) -> "Submission":
        """Parse a request body without verifying it.

        Raises:
            MalformedDocument: The body is invalid.
        """
        head, separator, checkpoint = raw.partition(b"\n\n")
        if not separator:
            raise Malformed("An empty line must precede the checkpoint.")
        try:
            first, *hashes = head.decode("ascii").split("\n")
        except UnicodeDecodeError as error:
            raise Malformed("The lines before the checkpoint must be ASCII.") from error
        if not first.startswith(_OLD):
            raise Malformed("The first line must be `old` followed by a size.")
        if len(hashes) > LONGEST_PATH:
            raise Malformed(f"A consistency proof must not have more than {LONGEST_PATH} hashes.")
        return cls(number_of(first.removeprefix(_OLD)), tuple(map(of_base64, hashes)), checkpoint)
