"""The signer's state and published files, which are the source of truth for a recovery."""

from collections.abc import Iterator
from dataclasses import dataclass

from audit.publishing.paths import CHECKPOINT_FILE, get_log_path
from audit.publishing.reader import LogFiles
from audit.recovery.errors import LogRecoveryError
from audit.signer.signing import Signer
from audit.signer.state import SignerState
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import TlogError
from audit.tlog.merkle import MerkleFrontier, leaf_hash
from audit.tlog.notes import Note, open_checkpoint
from audit.tlog.tiles import TILE_WIDTH, Tile, decode_bundle, decode_hashes
from common.storage.bucket import StorageUnavailable


@dataclass(frozen=True)
class PublishedLog:
    """The log as last signed.

    Attributes:
        state: The signer's state.
        incarnation: The log's number, counting from 1.
        files: The published tiles.
    """

    state: SignerState
    incarnation: int
    files: LogFiles

    @property
    def size(self) -> int:
        """The number of signed entries."""
        return self.state.size

    def note(self) -> Note | None:
        """Return the published checkpoint if it matches the signer's state and keys."""
        try:
            raw = (self.files.directory / CHECKPOINT_FILE).read_bytes()
            checkpoint, _, note = open_checkpoint(raw, [use.key for use in self.state.keys])
        except StorageUnavailable:
            raise
        except OSError, TlogError:
            return None
        return note if checkpoint == self.state.checkpoint else None

    def leaf_hashes(self) -> Iterator[list[bytes]]:
        """Yield the hashes of the level-0 tiles.

        Raises:
            LogRecoveryError: A tile is missing or truncated.
        """
        for tile in self._tiles(0):
            try:
                hashes = decode_hashes(self.files.read(tile))[: tile.width]
            except StorageUnavailable:
                raise
            except (OSError, TlogError) as error:
                raise LogRecoveryError(
                    f"Cannot read the published tile {tile.path}: {error}"
                ) from error
            if len(hashes) < tile.width:
                raise LogRecoveryError(f"The published tile {tile.path} is truncated.")
            yield hashes

    def verify_tiles(self) -> None:
        """Check that the tiles match the root hash in the signer's state.

        Raises:
            LogRecoveryError: The tiles do not match.
        """
        frontier = MerkleFrontier()
        for hashes in self.leaf_hashes():
            frontier.extend(hashes)
        if Checkpoint(self.state.origin, frontier.size, frontier.root()) != self.state.checkpoint:
            raise LogRecoveryError(
                f"The published tiles do not match the root hash of the {self.size} signed entries."
            )

    def entries(self, first: int) -> Iterator[tuple[int, bytes]]:
        """Yield the entries from index ``first``, checking each against its leaf hash.

        Raises:
            LogRecoveryError: An entry is missing or was modified.
        """
        for tile in self._tiles(None, first // TILE_WIDTH):
            try:
                bundle = decode_bundle(self.files.read(tile))
                hashes = decode_hashes(self.files.read(Tile(0, tile.index, tile.width)))
            except StorageUnavailable:
                raise
            except (OSError, TlogError) as error:
                raise LogRecoveryError(
                    f"Cannot read the published file {tile.path}: {error}"
                ) from error
            start = tile.index * TILE_WIDTH
            for offset in range(max(0, first - start), tile.width):
                if offset >= len(bundle) or leaf_hash(bundle[offset]) != hashes[offset]:
                    raise LogRecoveryError(
                        f"The published entry {start + offset} does not match its signed hash."
                    )
                yield start + offset, bundle[offset]

    def _tiles(self, level: int | None, first: int = 0) -> Iterator[Tile]:
        for index in range(first, -(-self.size // TILE_WIDTH)):
            yield Tile(level, index, min(TILE_WIDTH, self.size - index * TILE_WIDTH))


def load_published_log(signer: Signer) -> PublishedLog:
    """Load the published log from a signer's state.

    Raises:
        LogRecoveryError: The state is missing or belongs to another log.
        CheckpointSigningError: The state or key file is unusable.
    """
    state = SignerState.load(signer.state_file)
    if state is None:
        raise LogRecoveryError(
            f"The signer's state file {signer.state_file} does not exist, so there is no signed "
            "log to recover."
        )
    incarnation = parse_log_generation(state.origin, signer.key_file.name)
    return PublishedLog(state, incarnation, LogFiles(get_log_path(signer.log_root, incarnation)))


def parse_log_generation(origin: str, name: str) -> int:
    """Return the number of the log ``origin``, given the first log's name.

    Raises:
        LogRecoveryError: The origin belongs to a different log.
    """
    if origin == name:
        return 1
    number = origin.removeprefix(f"{name}/")
    if number == origin or not number.isdecimal():
        raise LogRecoveryError(
            f"The signer's key is for the log {name}, but its state file is for {origin}."
        )
    return int(number)
