"""Submit each new checkpoint to the witnesses and store their cosignatures.

The log never waits for witnesses. Missing cosignatures are displayed, and a conflict raises an
alert.
"""

import logging
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Final

import psycopg
from django.utils import timezone

from audit.integrity.alerts import raise_integrity_alert, resolve_integrity_alert
from audit.integrity.models import IntegrityAlertKind, WitnessStanding
from audit.models import Checkpoint, Tree
from audit.publishing.reader import LogFiles
from audit.status.checkpoints import get_latest_checkpoint
from audit.status.trust import get_log_directory
from audit.tlog.keys import VerifierKey
from audit.tlog.notes import Note, Signature
from audit.tlog.policy_file import Policy
from audit.witness.client import (
    Cosignature,
    WitnessConflict,
    WitnessEndpoint,
    WitnessError,
    WitnessRejected,
    get_witness_endpoints,
    request_cosignatures,
)
from audit.witness.clocks import compare_clocks
from common.db import connecting
from common.http.guard import OutboundRequestError, post
from common.retries import backoff

MAX_BACKOFF_SECONDS: Final = 300.0
"""The backoff for a failing witness starts at one second and grows to this limit."""
_HEADERS: Final = {"content-type": "text/plain; charset=utf-8", "user-agent": "Gatehouse"}

log = logging.getLogger("gatehouse.courier")

CosigningOutcome = list[Cosignature] | WitnessError | OutboundRequestError | OSError


@dataclass
class _Backoff:
    until: float = 0.0
    failures: int = 0


@dataclass
class CosignatureCollector:
    """Collects cosignatures from a policy's witnesses.

    Attributes:
        policy: The witnesses and quorum.
        signer_url: Database URL for the role that may insert cosignatures.
        clock: A monotonic clock in seconds.
    """

    policy: Policy
    signer_url: str
    clock: Callable[[], float] = time.monotonic
    _backoffs: dict[str, _Backoff] = field(default_factory=dict)

    def run_once(self) -> int:
        """Submit the latest checkpoint to each due witness and return how many cosigned.

        Raises:
            DatabaseError, psycopg.Error: The database is unavailable.
        """
        tree = Tree.objects.get()
        checkpoint = get_latest_checkpoint(tree)
        if checkpoint is None:
            return 0
        due = self._get_due_witnesses(checkpoint)
        if not due:
            return 0
        files, note = LogFiles(get_log_directory(tree)), Note.parse(checkpoint.note.encode())

        def proof_from(old: int) -> tuple[bytes, ...]:
            return tuple(files.consistency_path(old, checkpoint.size))

        known_sizes = dict(WitnessStanding.objects.values_list("label", "size"))
        with ThreadPoolExecutor(max_workers=len(due)) as threads:
            # Use threads, so that a slow witness does not delay the others.
            requests = [
                (
                    witness,
                    threads.submit(
                        _submit_checkpoint, witness, note, known_sizes, checkpoint, proof_from
                    ),
                )
                for witness in due
            ]
            return sum(
                self._handle_outcome(tree, checkpoint, witness, future.result())
                for witness, future in requests
            )

    def _get_due_witnesses(self, checkpoint: Checkpoint) -> list[WitnessEndpoint]:
        signed = set(checkpoint.cosignatures.values_list("name", "key_id"))
        return [
            witness
            for witness in get_witness_endpoints(self.policy)
            if self._get_backoff(witness).until <= self.clock()
            and not any((key.name, key.key_id.hex()) in signed for key in witness.keys)
        ]

    def _get_backoff(self, witness: WitnessEndpoint) -> _Backoff:
        return self._backoffs.setdefault(witness.url, _Backoff())

    def _handle_outcome(
        self,
        tree: Tree,
        checkpoint: Checkpoint,
        witness: WitnessEndpoint,
        outcome: CosigningOutcome,
    ) -> int:
        if isinstance(outcome, list):
            self._backoffs.pop(witness.url, None)
            self._store(checkpoint, outcome)
            stated_at = _record_success(witness, checkpoint.size, outcome)
            compare_clocks(timezone.now(), stated_at, source=f"the witness {witness.label}")
            resolve_integrity_alert(
                IntegrityAlertKind.WITNESS,
                f"The witness {witness.label} cosigned {checkpoint.size} entries.",
                about=witness.label,
            )
            return 1
        retry = self._get_backoff(witness)
        retry.failures += 1
        retry.until = self.clock() + backoff(retry.failures, initial=1, maximum=MAX_BACKOFF_SECONDS)
        message = str(outcome)
        log.warning(message)
        _record_failure(witness, message)
        if isinstance(outcome, WitnessConflict) and not _is_stale_conflict(
            tree, checkpoint, outcome
        ):
            raise_integrity_alert(IntegrityAlertKind.WITNESS, message, about=witness.label)
        return 0

    def _store(self, checkpoint: Checkpoint, cosignatures: Sequence[Cosignature]) -> None:
        with connecting.connect(self.signer_url) as signer:
            for cosignature in cosignatures:
                line = str(cosignature.signature).removesuffix("\n")
                stated_at = datetime.fromtimestamp(cosignature.stated_at, UTC)
                values = [
                    checkpoint.pk,
                    cosignature.key.name,
                    cosignature.key.key_id.hex(),
                    line,
                    stated_at,
                ]
                signer.execute(_INSERT_COSIGNATURE_SQL, values)
            if self.policy.is_satisfied_by(self._cosigners(signer, checkpoint)):
                signer.execute(_INSERT_QUORUM_SQL, [checkpoint.pk])

    def _cosigners(
        self, signer: psycopg.Connection[tuple[str]], checkpoint: Checkpoint
    ) -> list[VerifierKey]:
        """Verify the stored cosignatures again and return their keys."""
        lines = signer.execute(_COSIGNATURE_LINES_SQL, [checkpoint.pk]).fetchall()
        signatures = [Signature.from_line(line) for (line,) in lines]
        note = Note(Note.parse(checkpoint.note.encode()).text, tuple(signatures))
        return [signature.key for signature in note.verify(self.policy.witness_keys)]


_INSERT_COSIGNATURE_SQL: Final = """
INSERT INTO audit_cosignature (checkpoint_id, name, key_id, line, stated_at)
VALUES (%s, %s, %s, %s, %s) ON CONFLICT DO NOTHING
"""
_COSIGNATURE_LINES_SQL: Final = (
    "SELECT line FROM audit_cosignature WHERE checkpoint_id = %s ORDER BY id"
)
_INSERT_QUORUM_SQL: Final = (
    "INSERT INTO audit_quorum (checkpoint_id) VALUES (%s) ON CONFLICT DO NOTHING"
)


def _submit_checkpoint(
    witness: WitnessEndpoint,
    note: Note,
    known_sizes: dict[str, int],
    checkpoint: Checkpoint,
    proof_from: Callable[[int], tuple[bytes, ...]],
) -> CosigningOutcome:
    """Request one witness's cosignatures. Runs in a thread, so errors are returned."""
    # The stored size may belong to an earlier log, in which case the witness corrects it.
    old = min(known_sizes.get(witness.label, 0), checkpoint.size)
    try:
        return request_cosignatures(witness, note, old, proof_from, partial(post, headers=_HEADERS))
    except (WitnessError, OutboundRequestError, OSError) as error:
        return error
    except ValueError as error:
        return WitnessRejected(
            f"Cannot build the consistency proof for the witness {witness.label}: {error}"
        )


def _is_stale_conflict(tree: Tree, submitted: Checkpoint, conflict: WitnessConflict) -> bool:
    """Return whether the conflict is only due to a checkpoint that was signed in the meantime."""
    newest = get_latest_checkpoint(tree)
    known_size = conflict.known_size
    return (
        known_size is not None and newest is not None and submitted.size < known_size <= newest.size
    )


def _record_success(
    witness: WitnessEndpoint, size: int, cosignatures: Sequence[Cosignature]
) -> datetime:
    stated_at = datetime.fromtimestamp(
        max(cosignature.stated_at for cosignature in cosignatures), UTC
    )
    WitnessStanding.objects.update_or_create(
        label=witness.label,
        defaults={
            "url": witness.url,
            "size": size,
            "cosigned_at": stated_at,
            "asked_at": timezone.now(),
            "trouble": "",
        },
    )
    return stated_at


def _record_failure(witness: WitnessEndpoint, message: str) -> None:
    WitnessStanding.objects.update_or_create(
        label=witness.label,
        defaults={"url": witness.url, "asked_at": timezone.now(), "trouble": message},
    )
