"""One signer step: check the committed tree against the signed state, then sign and publish it."""

import json
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from audit.publishing.places import CHECKPOINT, KEY_HISTORY, KEYS, directory_of, origin_of
from audit.publishing.store import write_whole
from audit.signer.database import (
    Connection,
    Head,
    keep_checkpoint,
    tree_head,
    wait_until_durable,
)
from audit.signer.errors import CannotSign, Refused
from audit.signer.growth import Growth, publish_anew
from audit.signer.keys import KeyFile
from audit.signer.state import KeyUse, State, identity, locked_state
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import TlogError
from audit.tlog.keys import SignatureType, SigningKey
from audit.tlog.notes import Note, open_checkpoint, sign_checkpoint
from audit.tlog.tiles import Edge

_RECOVER: Final = "Sequencing and signing are halted until you run: manage.py recover_log"


@dataclass
class Signer:
    """Signs and publishes checkpoints.

    Attributes:
        log_root: The directory where logs are published.
        state_file: The signer's state file.
        key_file: The signing keys.
        adopting: Trust the published checkpoint if the state file is missing.
    """

    log_root: Path
    state_file: Path
    key_file: KeyFile
    adopting: bool = False
    _state: State | None = None
    _identity: tuple[int, int] | None = None
    _published: tuple[Checkpoint, tuple[str, ...]] | None = field(default=None, repr=False)

    def step(self, connection: Connection) -> bool:
        """Sign and publish new entries, and return whether there were any.

        Raises:
            LogMismatch: The database does not match the signed log.
            CannotSign: The keys or the state file are unusable.
            OSError: Files cannot be written.
            psycopg.Error: The database is unavailable.
        """
        with locked_state(self.state_file):
            return self._step(connection)

    def _step(self, connection: Connection) -> bool:
        head = tree_head(connection)
        if head is None or not head.size:
            self._refuse_emptiness()
            return False
        state = self._remembered(connection, head)
        _refuse_another_tree(state, head)
        if self._published is None:
            publish_anew(connection, state, head.incarnation, self._directory(head))
        keys = self._signing_keys(state, head)
        if head.size > state.size:
            wait_until_durable(connection)
            state = Growth(state, head, self._directory(head)).grown(connection)
        self._remember(state.signed_by([str(key.verifier) for key in keys]))
        return self._publish(connection, head, keys)

    # State

    def _remember(self, state: State) -> None:
        if state != self._state:
            state.save(self.state_file)
            self._state, self._identity = state, identity(self.state_file)

    def _remembered(self, connection: Connection, head: Head) -> State:
        file_version = identity(self.state_file)
        if self._state is not None and file_version == self._identity:
            return self._state
        self._published = None
        self._state, self._identity = State.load(self.state_file), file_version
        state = self._state or self._first_state(connection, head)
        self._refuse_older_memory(state, head)
        return state

    def _refuse_emptiness(self) -> None:
        state = State.load(self.state_file)
        if state and state.size:
            raise Refused(_restored(state.origin, 0, state.size))

    def _first_state(self, connection: Connection, head: Head) -> State:
        """Return the initial state, for a new log or from an adopted checkpoint."""
        published = self._read_published(head)
        if published is None:
            self._refuse_unknown_checkpoint(head)
            return State(head.origin, Edge())
        if not self.adopting:
            raise CannotSign(
                f"{published.size} entries of {published.origin} are published, but the signer's "
                f"state file {self.state_file} is missing. Restore it from a backup, or trust the "
                "published checkpoint by running this once: manage.py signer --adopt"
            )
        if published.size > head.size:
            raise Refused(_restored(published.origin, head.size, published.size))
        signed = Head(head.origin, head.incarnation, published.size, published.root)
        blank = State(head.origin, Edge(), _published_keys(self._directory(head)))
        return Growth(blank, signed, self._directory(head)).grown(connection)

    def _refuse_unknown_checkpoint(self, head: Head) -> None:
        path = self._directory(head) / CHECKPOINT
        if path.exists():
            raise CannotSign(
                f"{path} is corrupt or not signed by any key in {self.key_file.path}, and the "
                f"signer's state file {self.state_file} is missing. Signing would start a second "
                "log with the same name. Restore the state file and keys from a backup, or move "
                "the old log's files away to start a new log."
            )

    def _refuse_older_memory(self, state: State, head: Head) -> None:
        published = self._read_published(head) if state.origin == head.origin else None
        if published and published.size > state.size:
            raise CannotSign(
                f"{published.size} entries of {published.origin} are published with the signer's "
                f"key, but its state file {self.state_file} ends at {state.size}. The file was "
                "restored from an older backup. Delete it and trust the published checkpoint by "
                "running this once: manage.py signer --adopt"
            )

    def _read_published(self, head: Head) -> Checkpoint | None:
        """Return the published checkpoint if a current key signed it."""
        try:
            raw = (self._directory(head) / CHECKPOINT).read_bytes()
            keys = [key.verifier for key in self._named_keys(head)]
            return open_checkpoint(raw, keys)[0]
        except (OSError, TlogError):
            return None

    # Keys

    def _named_keys(self, head: Head) -> list[SigningKey]:
        """Return the keys under the current log's name, which changes when a new log is opened."""
        expected = origin_of(self.key_file.name, head.incarnation)
        if head.origin != expected:
            raise CannotSign(
                f"The database's log is named {head.origin}, but the keys in {self.key_file.path} "
                f"are for {expected}. Use the same name for both (LOG_ORIGIN)."
            )
        return [
            key.named(head.origin) if key.type is SignatureType.ED25519 else key
            for key in self.key_file.read()
        ]

    def _signing_keys(self, state: State, head: Head) -> list[SigningKey]:
        keys = self._named_keys(head)
        signing = [key for key in keys if state.may_sign(str(key.verifier))]
        if not any(key.type is SignatureType.ED25519 for key in signing):
            raise CannotSign(
                f"No key in {self.key_file.path} was announced in the log {head.origin}. Add the "
                "previous key back to the file, then announce the new key: manage.py "
                f"announce_signer_key '{keys[0].verifier}'"
            )
        return signing

    # Publishing

    def _directory(self, head: Head) -> Path:
        return directory_of(self.log_root, head.incarnation)

    def _publish(self, connection: Connection, head: Head, keys: list[SigningKey]) -> bool:
        state = self._state
        if state is None:
            return False
        signers = tuple(str(key.verifier) for key in keys)
        if self._published == (state.checkpoint, signers):
            return False
        note = sign_checkpoint(state.checkpoint, keys, at=int(time.time()))
        directory = self._directory(head)
        _write_if_changed(directory / KEYS, _key_lines(state))
        _write_if_changed(directory / KEY_HISTORY, _key_history(state))
        self._write_checkpoint(directory / CHECKPOINT, state.checkpoint, note)
        keep_checkpoint(connection, state.checkpoint, note)
        self._published = (state.checkpoint, signers)
        return True

    @staticmethod
    def _write_checkpoint(path: Path, checkpoint: Checkpoint, note: Note) -> None:
        """Write the checkpoint, preserving any existing cosignatures on it."""
        try:
            existing = Note.of(path.read_bytes())
        except (OSError, TlogError):
            existing = Note("", ())
        if existing.text == checkpoint.text:
            own_keys = {(signature.name, signature.key_id) for signature in note.signatures}
            note = note.and_signatures(
                signature
                for signature in existing.signatures
                if (signature.name, signature.key_id) not in own_keys
            )
        write_whole(path, bytes(note))


def _refuse_another_tree(state: State, head: Head) -> None:
    if head.origin != state.origin:
        raise Refused(
            f"The database contains the log {head.origin}, but the signed log is {state.origin}. "
            "Either opening a new log was not completed, or this is the wrong database. "
            f"{_RECOVER}"
        )
    if head.size < state.size:
        raise Refused(_restored(state.origin, head.size, state.size))
    if head.size == state.size and head.root != state.edge.root():
        raise Refused(
            f"The database's tree for {head.origin} at size {head.size} differs from the signed "
            f"tree. {_RECOVER}"
        )


def _restored(origin: str, tree_size: int, signed: int) -> str:
    return (
        f"The database has {tree_size} entries of {origin}, but {signed} are signed. It was "
        f"restored from an older backup. {_RECOVER}"
    )


def _write_if_changed(path: Path, data: bytes) -> None:
    if not path.is_file() or path.read_bytes() != data:
        write_whole(path, data)


def _key_lines(state: State) -> bytes:
    """Return the verifier keys, current keys first."""
    uses = sorted(state.keys, key=lambda use: use.until is not None)
    return "".join(f"{use.vkey}\n" for use in uses).encode()


def _key_history(state: State) -> bytes:
    return json.dumps([vars(use) for use in state.keys], indent=1).encode() + b"\n"


def _published_keys(directory: Path) -> tuple[KeyUse, ...]:
    """Return the published key history, or an empty tuple if it is unreadable."""
    try:
        return tuple(KeyUse(**use) for use in json.loads((directory / KEY_HISTORY).read_bytes()))
    except (OSError, ValueError, TypeError):
        return ()
