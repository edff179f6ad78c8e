"""Save the store to a file that is replaced atomically, so ``kill -9`` cannot corrupt it.

As with etcd, the API responds to a write only after its revision is on disk. Concurrent writes are
batched: each save includes all writes that arrived during the previous save.
"""

import asyncio
import json
import os
from pathlib import Path
from typing import Any

from devkit.sandbox_cluster.store import ObjectStore

FORMAT_VERSION = 1


class InvalidSnapshotError(Exception):
    """The state file is invalid or has an unsupported format."""


class Snapshot:
    """Keeps a file in sync with a store. Does nothing if there is no path."""

    def __init__(self, store: ObjectStore, path: Path | None) -> None:
        self._store = store
        self._path = path
        self._saved = 0
        self._saving = asyncio.Lock()

    def load(self) -> None:
        """Load the store from the file if it exists. Raise ``InvalidSnapshotError`` if it is invalid."""
        if self._path is None or not self._path.exists():
            return
        try:
            state = json.loads(self._path.read_text())
            if state["format"] != FORMAT_VERSION:
                raise InvalidSnapshotError(
                    f"{self._path} has format {state['format']}, not {FORMAT_VERSION}"
                )
            objects = {
                kind: {_key(body): body for body in bodies}
                for kind, bodies in state["objects"].items()
            }
        except (ValueError, KeyError, TypeError) as error:
            raise InvalidSnapshotError(
                f"{self._path} is not a valid sandbox cluster state file ({error}). Move or "
                "delete it to start with an empty cluster."
            ) from error
        self._store.objects = objects
        self._store.index()
        self._store.revision = int(state["revision"])
        # History is not saved, so watchers must list again after a restart.
        self._store.compact()
        self._saved = self._store.revision

    async def save(self) -> None:
        """Wait until all writes so far are on disk."""
        target_revision = self._store.revision
        if self._path is None or self._saved >= target_revision:
            return
        async with self._saving:
            if self._saved >= target_revision:
                return
            revision = self._store.revision
            state = json.dumps(self._as_json())
            await asyncio.to_thread(_write_atomically, self._path, state)
            self._saved = revision

    def save_sync(self) -> None:
        """Save synchronously, for use at startup and shutdown."""
        if self._path is not None and self._saved < self._store.revision:
            _write_atomically(self._path, json.dumps(self._as_json()))
            self._saved = self._store.revision

    def _as_json(self) -> dict[str, Any]:
        objects = {kind: list(by_key.values()) for kind, by_key in self._store.objects.items()}
        return {"format": FORMAT_VERSION, "revision": self._store.revision, "objects": objects}


def _key(body: dict[str, Any]) -> tuple[str, str]:
    return (body["metadata"].get("namespace", ""), body["metadata"]["name"])


def _write_atomically(path: Path, state: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f"{path.name}.new")
    with temporary.open("w") as stream:
        stream.write(state)
        stream.flush()
        os.fsync(stream.fileno())
    temporary.replace(path)
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)
