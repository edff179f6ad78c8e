"""The witness's logic for cosigning or rejecting a checkpoint."""

import threading
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import InvalidProof, InvalidSignature, MalformedDocument, TlogError
from audit.tlog.keys import SigningKey, VerifierKey
from audit.tlog.merkle import EMPTY_ROOT, check_consistency
from audit.tlog.notes import Note, open_checkpoint, sign_checkpoint
from audit.witness.state import WitnessState
from audit.witness.submission import SIZE_CONTENT_TYPE, CheckpointSubmission

TEXT_CONTENT_TYPE = "text/plain; charset=utf-8"


@dataclass(frozen=True)
class WitnessReply:
    """An HTTP status, body and content type."""

    status: HTTPStatus
    body: str
    type: str = TEXT_CONTENT_TYPE


class Witness:
    """Tracks the latest checkpoint of each known log and cosigns checkpoints that extend it."""

    def __init__(
        self,
        keys: Sequence[SigningKey],
        logs: Iterable[VerifierKey],
        state: WitnessState,
        *,
        now: Callable[[], float] = time.time,
    ) -> None:
        """Create a witness from its saved state.

        Args:
            keys: The cosigning keys, all of which sign every checkpoint.
            logs: The keys of the known logs. A log may have several during a rotation.
            state: The persistent state.
            now: The clock.

        Raises:
            MalformedDocument: There are no keys, or one is not a cosignature key.
        """
        if not keys or not all(key.type.is_cosignature for key in keys):
            raise MalformedDocument(
                "A witness needs at least one key, and all its keys must be cosignature keys."
            )
        self._keys = list(keys)
        self._logs: dict[str, list[VerifierKey]] = {}
        for log in logs:
            self._logs.setdefault(log.name, []).append(log)
        self._state = state
        self._now = now
        self._lock = threading.Lock()

    @property
    def keys(self) -> list[VerifierKey]:
        return [key.verifier for key in self._keys]

    def add_checkpoint(self, raw: bytes) -> WitnessReply:
        """Handle an ``add-checkpoint`` request. The checkpoint is saved to disk before this returns."""
        try:
            submission = CheckpointSubmission.parse(raw)
            note = Note.parse(submission.checkpoint)
            checkpoint = Checkpoint.from_text(note.text)
        except MalformedDocument as error:
            return _error_reply(HTTPStatus.BAD_REQUEST, error)
        if checkpoint.origin not in self._logs:
            return WitnessReply(HTTPStatus.NOT_FOUND, f"Unknown log: {checkpoint.origin}\n")
        try:
            note.verify(self._logs[checkpoint.origin])
        except InvalidSignature as error:
            return _error_reply(HTTPStatus.FORBIDDEN, error)
        if submission.old > checkpoint.size:
            return WitnessReply(
                HTTPStatus.BAD_REQUEST, "The old size is larger than the checkpoint size.\n"
            )
        with self._lock:  # the comparison and the update must be atomic
            return self._cosign(submission, checkpoint, raw)

    def get_checkpoints(self) -> list[bytes]:
        """Return the latest cosigned checkpoint of each known log."""
        checkpoints = (self._state.checkpoint(origin) for origin in sorted(self._logs))
        return [checkpoint for checkpoint in checkpoints if checkpoint is not None]

    def _cosign(
        self, submission: CheckpointSubmission, new: Checkpoint, raw: bytes
    ) -> WitnessReply:
        previous, stated_at = self._get_last_cosigned(new.origin)
        if submission.old != previous.size:
            return _conflict_reply(previous)
        if new.size == previous.size and new.root != previous.root:
            self._state.save_conflict(new.text, raw)
            return _conflict_reply(previous)
        try:
            _verify_consistency(previous, new, submission.path)
        except InvalidProof as error:
            self._state.save_conflict(new.text, raw)
            return _error_reply(HTTPStatus.UNPROCESSABLE_ENTITY, error)
        now = int(self._now())
        if now < stated_at:
            # An earlier timestamp on a later tree would invalidate both timestamps.
            return WitnessReply(
                HTTPStatus.SERVICE_UNAVAILABLE,
                "The witness clock is behind the time of its last cosignature.\n",
            )
        signed = sign_checkpoint(new, self._keys, at=now)
        cosigned = Note.parse(submission.checkpoint).with_signatures(signed.signatures)
        self._state.save_checkpoint(new.origin, bytes(cosigned))
        return WitnessReply(HTTPStatus.OK, "".join(map(str, signed.signatures)))

    def _get_last_cosigned(self, origin: str) -> tuple[Checkpoint, int]:
        """Return the last cosigned checkpoint and its time, initially the empty tree and 0."""
        raw = self._state.checkpoint(origin)
        if raw is None:
            return Checkpoint(origin, 0, EMPTY_ROOT), 0
        try:
            # Include the log's keys, so that the note still verifies after all witness keys are
            # rotated.
            trusted = [*self.keys, *self._logs[origin]]
            checkpoint, verified, _ = open_checkpoint(raw, trusted)
        except TlogError as error:
            # Do not cosign or start over. An operator must investigate.
            raise RuntimeError(
                f"The stored checkpoint for {origin} was modified: {error}"
            ) from error
        return checkpoint, max((signature.time or 0 for signature in verified), default=0)


def _verify_consistency(previous: Checkpoint, new: Checkpoint, path: Sequence[bytes]) -> None:
    if previous.size == 0:
        if path:
            raise InvalidProof("The consistency proof must be empty when the old size is 0.")
        return
    check_consistency(previous.size, new.size, path, previous.root, new.root)


def _conflict_reply(previous: Checkpoint) -> WitnessReply:
    return WitnessReply(HTTPStatus.CONFLICT, f"{previous.size}\n", SIZE_CONTENT_TYPE)


def _error_reply(status: HTTPStatus, error: TlogError) -> WitnessReply:
    return WitnessReply(status, f"{error}\n")
