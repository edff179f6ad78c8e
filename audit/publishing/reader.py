"""Read a log's published files."""

from dataclasses import dataclass
from pathlib import Path

from audit.publishing.paths import CHECKPOINT_FILE, LogPath
from audit.tlog.merkle import consistency_path, inclusion_path
from audit.tlog.tiles import TILE_WIDTH, Tile, TileNodes


@dataclass(frozen=True)
class LogFiles:
    """A log published in a directory or a bucket."""

    directory: LogPath

    def checkpoint(self) -> bytes:
        """Return the latest signed checkpoint.

        Raises:
            FileNotFoundError: Nothing is published.
        """
        return (self.directory / CHECKPOINT_FILE).read_bytes()

    def read_exact(self, tile: Tile) -> bytes:
        """Return the contents of exactly this tile.

        Raises:
            FileNotFoundError: The tile does not exist.
        """
        return (self.directory / tile.path).read_bytes()

    def read(self, tile: Tile) -> bytes:
        """Return the tile, or a wider version that starts with it.

        Raises:
            FileNotFoundError: No such tile exists.
        """
        for path in (tile.path, Tile(tile.level, tile.index).path):
            try:
                return (self.directory / path).read_bytes()
            except FileNotFoundError, NotADirectoryError:
                continue
        partials = self.directory / f"{Tile(tile.level, tile.index).path}.p"
        files = partials.glob("*") if isinstance(partials, Path) else partials.iter_files()
        widths = (int(file.name) for file in files if file.name.isdecimal())
        wider = min((width for width in widths if tile.width <= width < TILE_WIDTH), default=None)
        if wider is None:
            raise FileNotFoundError(f"{tile.path} is not published.")
        return (partials / str(wider)).read_bytes()

    def inclusion_path(self, index: int, size: int) -> list[bytes]:
        """Return the inclusion proof for a leaf in the tree of the given size.

        Raises:
            ValueError: The leaf does not exist.
            OSError: A tile is not published.
        """
        return inclusion_path(index, size, TileNodes(size, self.read))

    def consistency_path(self, old: int, new: int) -> list[bytes]:
        """Return the consistency proof between two tree sizes.

        Raises:
            ValueError: The sizes are not ``0 < old <= new``.
            OSError: A tile is not published.
        """
        return consistency_path(old, new, TileNodes(new, self.read))
