"""One signer step: check the committed tree against the signed state, then sign and publish it."""

import json
import time
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from audit.publishing.paths import (
    CHECKPOINT_FILE,
    KEY_HISTORY_FILE,
    VERIFIER_KEYS_FILE,
    LogPath,
    build_log_origin,
    get_log_path,
)
from audit.publishing.store import write_atomically
from audit.signer.database import (
    Connection,
    TreeHead,
    get_tree_head,
    store_checkpoint,
    wait_until_durable,
)
from audit.signer.errors import CheckpointSigningError, LogMismatch
from audit.signer.keys import KeyFile
from audit.signer.state import SignerState, SigningKeyPeriod, get_file_version, lock_signer_state
from audit.signer.tree_extension import TreeExtension, repair_tiles
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import TlogError
from audit.tlog.keys import SignatureType, SigningKey
from audit.tlog.notes import Note, open_checkpoint, sign_checkpoint
from audit.tlog.tiles import TreeEdge
from common.storage.bucket import StorageUnavailable

_RECOVERY_HINT: Final = "Sequencing and signing are halted until you run: manage.py recover_log"


@dataclass
class Signer:
    """Signs and publishes checkpoints.

    Attributes:
        log_root: The directory or bucket folder where logs are published.
        state_file: The signer's state file.
        key_file: The signing keys.
        adopting: Trust the published checkpoint if the state file is missing.
    """

    log_root: LogPath
    state_file: Path
    key_file: KeyFile
    adopting: bool = False
    _state: SignerState | None = None
    _identity: tuple[int, int] | None = None
    _published: tuple[Checkpoint, tuple[str, ...]] | None = field(default=None, repr=False)

    def step(self, connection: Connection) -> bool:
        """Sign and publish new entries, and return whether there were any.

        Raises:
            LogMismatch: The database does not match the signed log.
            CheckpointSigningError: The keys or the state file are unusable.
            OSError: Files cannot be written.
            psycopg.Error: The database is unavailable.
        """
        with lock_signer_state(self.state_file):
            return self._step(connection)

    def _step(self, connection: Connection) -> bool:
        head = get_tree_head(connection)
        if head is None or not head.size:
            self._check_nothing_signed()
            return False
        state = self._load_state(connection, head)
        _check_tree_matches(state, head)
        if self._published is None:
            repair_tiles(connection, state, head.incarnation, self._directory(head))
        keys = self._signing_keys(state, head)
        if head.size > state.size:
            # Another signer may have published since this one loaded its state.
            self._check_state_is_current(state, head)
            wait_until_durable(connection)
            state = TreeExtension(state, head, self._directory(head)).extend_and_publish(connection)
        self._save_state(state.signed_by([str(key.verifier) for key in keys]))
        return self._publish(connection, head, keys)

    # State

    def _save_state(self, state: SignerState) -> None:
        if state != self._state:
            state.save(self.state_file)
            self._state, self._identity = state, get_file_version(self.state_file)

    def _load_state(self, connection: Connection, head: TreeHead) -> SignerState:
        file_version = get_file_version(self.state_file)
        if self._state is not None and file_version == self._identity:
            return self._state
        self._published = None
        self._state, self._identity = SignerState.load(self.state_file), file_version
        state = self._state or self._build_initial_state(connection, head)
        self._check_state_is_current(state, head)
        return state

    def _check_nothing_signed(self) -> None:
        state = SignerState.load(self.state_file)
        if state and state.size:
            raise LogMismatch(_format_restore_error(state.origin, 0, state.size))

    def _build_initial_state(self, connection: Connection, head: TreeHead) -> SignerState:
        """Return the initial state, for a new log or from an adopted checkpoint."""
        published = self._read_published(head)
        if published is None:
            self._check_no_checkpoint(head)
            return SignerState(head.origin, TreeEdge())
        if not self.adopting:
            raise CheckpointSigningError(
                f"{published.size} entries of {published.origin} are published, but the signer's "
                f"state file {self.state_file} is missing. Restore it from a backup, or trust the "
                "published checkpoint by running this once: manage.py signer --adopt"
            )
        if published.size > head.size:
            raise LogMismatch(_format_restore_error(published.origin, head.size, published.size))
        signed = TreeHead(head.origin, head.incarnation, published.size, published.root)
        blank = SignerState(head.origin, TreeEdge(), _read_key_history(self._directory(head)))
        return TreeExtension(blank, signed, self._directory(head)).extend_and_publish(connection)

    def _check_no_checkpoint(self, head: TreeHead) -> None:
        path = self._directory(head) / CHECKPOINT_FILE
        if path.exists():
            raise CheckpointSigningError(
                f"{path} is corrupt or not signed by any key in {self.key_file.path}, and the "
                f"signer's state file {self.state_file} is missing. Signing would start a second "
                "log with the same name. Restore the state file and keys from a backup, or move "
                "the old log's files away to start a new log."
            )

    def _check_state_is_current(self, state: SignerState, head: TreeHead) -> None:
        published = self._read_published(head) if state.origin == head.origin else None
        if published and published.size > state.size:
            raise CheckpointSigningError(
                f"{published.size} entries of {published.origin} are published with the signer's "
                f"key, but its state file {self.state_file} ends at {state.size}. The file was "
                "restored from an older backup, or another signer has published since. Delete it "
                "and trust the published checkpoint by running this once: manage.py signer --adopt"
            )

    def _read_published(self, head: TreeHead) -> Checkpoint | None:
        try:
            raw = (self._directory(head) / CHECKPOINT_FILE).read_bytes()
            keys = [key.verifier for key in self._named_keys(head)]
            return open_checkpoint(raw, keys)[0]
        except StorageUnavailable:
            raise
        except OSError, TlogError:
            return None

    # Keys

    def _named_keys(self, head: TreeHead) -> list[SigningKey]:
        """Return the keys under the current log's name, which changes when a new log is opened."""
        expected = build_log_origin(self.key_file.name, head.incarnation)
        if head.origin != expected:
            raise CheckpointSigningError(
                f"The database's log is named {head.origin}, but the keys in {self.key_file.path} "
                f"are for {expected}. Use the same name for both (LOG_ORIGIN)."
            )
        return [
            key.with_name(head.origin) if key.type is SignatureType.ED25519 else key
            for key in self.key_file.read()
        ]

    def _signing_keys(self, state: SignerState, head: TreeHead) -> list[SigningKey]:
        keys = self._named_keys(head)
        signing = [key for key in keys if state.is_key_authorized(str(key.verifier))]
        if not any(key.type is SignatureType.ED25519 for key in signing):
            raise CheckpointSigningError(
                f"No key in {self.key_file.path} was announced in the log {head.origin}. Add the "
                "previous key back to the file, then announce the new key: manage.py "
                f"announce_signer_key '{keys[0].verifier}'"
            )
        return signing

    # Publishing

    def _directory(self, head: TreeHead) -> LogPath:
        return get_log_path(self.log_root, head.incarnation)

    def _publish(self, connection: Connection, head: TreeHead, keys: list[SigningKey]) -> bool:
        state = self._state
        if state is None:
            return False
        signers = tuple(str(key.verifier) for key in keys)
        if self._published == (state.checkpoint, signers):
            return False
        note = sign_checkpoint(state.checkpoint, keys, at=int(time.time()))
        directory = self._directory(head)
        _write_if_changed(directory / VERIFIER_KEYS_FILE, _format_verifier_keys(state))
        _write_if_changed(directory / KEY_HISTORY_FILE, _format_key_history(state))
        self._write_checkpoint(directory / CHECKPOINT_FILE, state.checkpoint, note)
        store_checkpoint(connection, state.checkpoint, note)
        self._published = (state.checkpoint, signers)
        return True

    @staticmethod
    def _write_checkpoint(path: LogPath, checkpoint: Checkpoint, note: Note) -> None:
        """Write the checkpoint, preserving any existing cosignatures on it."""
        try:
            existing = Note.parse(path.read_bytes())
        except StorageUnavailable:
            raise
        except OSError, TlogError:
            existing = Note("", ())
        if existing.text == checkpoint.text:
            own_keys = {(signature.name, signature.key_id) for signature in note.signatures}
            note = note.with_signatures(
                signature
                for signature in existing.signatures
                if (signature.name, signature.key_id) not in own_keys
            )
        write_atomically(path, bytes(note))


def _check_tree_matches(state: SignerState, head: TreeHead) -> None:
    if head.origin != state.origin:
        raise LogMismatch(
            f"The database contains the log {head.origin}, but the signed log is {state.origin}. "
            "Either opening a new log was not completed, or this is the wrong database. "
            f"{_RECOVERY_HINT}"
        )
    if head.size < state.size:
        raise LogMismatch(_format_restore_error(state.origin, head.size, state.size))
    if head.size == state.size and head.root != state.edge.root():
        raise LogMismatch(
            f"The database's tree for {head.origin} at size {head.size} differs from the signed "
            f"tree. {_RECOVERY_HINT}"
        )


def _format_restore_error(origin: str, tree_size: int, signed: int) -> str:
    return (
        f"The database has {tree_size} entries of {origin}, but {signed} are signed. It was "
        f"restored from an older backup. {_RECOVERY_HINT}"
    )


def _write_if_changed(path: LogPath, data: bytes) -> None:
    with suppress(FileNotFoundError):
        if path.read_bytes() == data:
            return
    write_atomically(path, data)


def _format_verifier_keys(state: SignerState) -> bytes:
    """Return the verifier keys, current keys first."""
    uses = sorted(state.keys, key=lambda use: use.until is not None)
    return "".join(f"{use.vkey}\n" for use in uses).encode()


def _format_key_history(state: SignerState) -> bytes:
    return json.dumps([vars(use) for use in state.keys], indent=1).encode() + b"\n"


def _read_key_history(directory: LogPath) -> tuple[SigningKeyPeriod, ...]:
    """Return the published key history, or an empty tuple if it is unreadable."""
    try:
        return tuple(
            SigningKeyPeriod(**use)
            for use in json.loads((directory / KEY_HISTORY_FILE).read_bytes())
        )
    except StorageUnavailable:
        raise
    except OSError, ValueError, TypeError:
        return ()
