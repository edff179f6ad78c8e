"""The signer's state file, which records the last signed tree."""

import fcntl
import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from audit.publishing.store import write_atomically
from audit.signer.errors import CheckpointSigningError
from audit.tlog.checkpoints import Checkpoint, from_base64, to_base64
from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import VerifierKey
from audit.tlog.tiles import TreeEdge

_FORMAT_VERSION: Final = 1


@dataclass(frozen=True)
class SigningKeyPeriod:
    """A key and the range of tree sizes that it signed. ``until`` is None for a current key."""

    vkey: str
    since: int
    until: int | None = None

    @property
    def key(self) -> VerifierKey:
        return VerifierKey.parse(self.vkey)


@dataclass(frozen=True)
class SignerState:
    """The signer's state, which is saved to disk before any signature is published.

    Attributes:
        origin: The log's name.
        edge: The tree's partial tiles, which determine its size and root.
        keys: The keys that have signed, in order of first use.
        announced: The verifier keys announced in the log.
    """

    origin: str
    edge: TreeEdge
    keys: tuple[SigningKeyPeriod, ...] = ()
    announced: tuple[str, ...] = ()

    @property
    def size(self) -> int:
        """The number of signed entries."""
        return self.edge.size

    @property
    def checkpoint(self) -> Checkpoint:
        return Checkpoint(self.origin, self.edge.size, self.edge.root())

    def is_key_authorized(self, vkey: str) -> bool:
        """Return whether a key is an initial key or was announced in the log."""
        return not self.keys or vkey in self.announced or vkey in {use.vkey for use in self.keys}

    def signed_by(self, vkeys: list[str]) -> SignerState:
        """Return a state in which exactly these keys are current."""
        uses = [
            replace(
                use, until=None if use.vkey in vkeys else min(use.until or self.size, self.size)
            )
            for use in self.keys
        ]
        known_keys = {use.vkey for use in uses}
        uses += [SigningKeyPeriod(vkey, self.size) for vkey in vkeys if vkey not in known_keys]
        return replace(self, keys=tuple(uses))

    def save(self, path: Path) -> None:
        """Write the state durably.

        Raises:
            OSError: The write failed. The old file is unchanged.
        """
        document = {
            "format": _FORMAT_VERSION,
            "origin": self.origin,
            "size": self.size,
            "root": to_base64(self.edge.root()),
            "keys": [vars(use) for use in self.keys],
            "announced": list(self.announced),
            "edge": [[to_base64(node) for node in level] for level in self.edge.levels],
        }
        write_atomically(path, json.dumps(document, indent=1).encode() + b"\n", mode=0o600)

    @classmethod
    def load(cls, path: Path) -> SignerState | None:
        """Return the saved state, or None if there is no state file.

        Raises:
            CheckpointSigningError: The file exists but is unusable.
        """
        try:
            document: dict[str, Any] = json.loads(path.read_bytes())
            edge = TreeEdge(document["size"], map(_decode_hashes, document["edge"]))
            if document["format"] != _FORMAT_VERSION or to_base64(edge.root()) != document["root"]:
                raise ValueError("its root hash does not match its tree")  # noqa: TRY301 -- shares the handler below
            return cls(
                document["origin"],
                edge,
                tuple(SigningKeyPeriod(**use) for use in document["keys"]),
                tuple(document["announced"]),
            )
        except FileNotFoundError:
            return None
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise CheckpointSigningError(
                f"Cannot use the signer's state file {path}: {error}. Restore it from a backup, "
                "or trust the published checkpoint by running this once: manage.py signer --adopt"
            ) from error


def _decode_hashes(level: list[str]) -> list[bytes]:
    try:
        return [from_base64(node) for node in level]
    except MalformedDocument as error:
        raise ValueError(str(error)) from error


@contextmanager
def lock_signer_state(path: Path) -> Iterator[None]:
    """Lock the state file, so that a signer step and a recovery never overlap."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with Path(f"{path}.step").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def get_file_version(path: Path) -> tuple[int, int] | None:
    """Return a value that changes when the file is replaced, or None if it does not exist."""
    try:
        stat = path.stat()
    except FileNotFoundError:
        return None
    return stat.st_ino, stat.st_mtime_ns
