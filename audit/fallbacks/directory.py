"""Store checkpoints in an append-only directory, such as a snapshotted share or WORM file system."""

import os
from pathlib import Path

from audit.fallbacks.port import NotKept


class AppendOnlyDirectory:
    """A store that never replaces files and syncs them to disk before ``put`` returns."""

    def __init__(self, place: str) -> None:
        """Use the directory ``place``, which must already exist."""
        self._root = Path(place)

    def put(self, name: str, content: bytes) -> None:
        """Create the file, or do nothing if it already has this content.

        Raises:
            NotKept: The file cannot be written or has different content.
        """
        file = self._root / name
        try:
            if not self._root.is_dir():
                raise NotKept(f"The checkpoint directory {self._root} does not exist.")
            file.parent.mkdir(parents=True, exist_ok=True)
            self._create(file, content)
        except OSError as error:
            raise NotKept(f"Cannot write {file}: {error.strerror}.") from error

    def _create(self, file: Path, content: bytes) -> None:
        temp_file = file.with_name(f".{file.name}.{os.getpid()}")
        try:
            with temp_file.open("wb") as stream:
                stream.write(content)
                stream.flush()
                os.fsync(stream.fileno())
            temp_file.chmod(0o444)
            # Unlike a rename, a hard link never replaces an existing file.
            file.hardlink_to(temp_file)
        except FileExistsError:
            if file.read_bytes() != content:
                raise NotKept(f"{file} contains a different checkpoint of the same size.") from None
        finally:
            temp_file.unlink(missing_ok=True)
