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

from audit.completeness.alarms import lift_alarm, raise_alarm
from audit.completeness.models import AlarmKind, WitnessStanding
from audit.models import Checkpoint, Tree
from audit.outgoing import OutgoingError, post
from audit.publishing.reader import LogFiles
from audit.tlog.keys import VerifierKey
from audit.tlog.notes import Note, Signature
from audit.tlog.policy_file import Policy
from audit.witness.client import (
    Cosignature,
    WitnessAt,
    WitnessContradicts,
    WitnessError,
    WitnessRefused,
    ask,
    witnesses_of,
)
from audit.witness.clocks import compare_clocks
from audit.witness.trust import log_directory
from common.retries import backoff

LONGEST_PAUSE: Final = 300.0
"""The backoff for a failing witness starts at one second and grows to this limit."""
_HEADERS: Final = {"content-type": "text/plain; charset=utf-8", "user-agent": "Gatehouse"}

log = logging.getLogger("gatehouse.courier")

Outcome = list[Cosignature] | WitnessError | OutgoingError | OSError


@dataclass
class _Pause:
    until: float = 0.0
    failures: int = 0


@dataclass
class Cosigning:
    """Collects cosignatures from a policy's witnesses.

    Attributes:
        policy: The witnesses and quorum.
        signer_url: Database URL for the role that may insert cosignatures.
        clock: A monotonic clock in seconds.
    """

    policy: Policy
    signer_url: str
    clock: Callable[[], float] = time.monotonic
    _pauses: dict[str, _Pause] = field(default_factory=dict)

    def round(self) -> int:
        """Submit the latest checkpoint to each due witness and return how many cosigned.

        Raises:
            DatabaseError, psycopg.Error: The database is unavailable.
        """
        tree = Tree.objects.get()
        checkpoint = newest_checkpoint(tree)
        if checkpoint is None:
            return 0
        due = self._due(checkpoint)
        if not due:
            return 0
        files, note = LogFiles(log_directory(tree)), Note.of(checkpoint.note.encode())

        def proof_from(old: int) -> tuple[bytes, ...]:
            return tuple(files.consistency_path(old, checkpoint.size))

        known_sizes = dict(WitnessStanding.objects.values_list("label", "size"))
        with ThreadPoolExecutor(max_workers=len(due)) as threads:
            # Use threads, so that a slow witness does not delay the others.
            requests = [
                (
                    witness,
                    threads.submit(_asked, witness, note, known_sizes, checkpoint, proof_from),
                )
                for witness in due
            ]
            return sum(
                self._keep(tree, checkpoint, witness, future.result())
                for witness, future in requests
            )

    def _due(self, checkpoint: Checkpoint) -> list[WitnessAt]:
        signed = set(checkpoint.cosignatures.values_list("name", "key_id"))
        return [
            witness
            for witness in witnesses_of(self.policy)
            if self._pause_of(witness).until <= self.clock()
            and not any((key.name, key.key_id.hex()) in signed for key in witness.keys)
        ]

    def _pause_of(self, witness: WitnessAt) -> _Pause:
        return self._pauses.setdefault(witness.url, _Pause())

    def _keep(
        self, tree: Tree, checkpoint: Checkpoint, witness: WitnessAt, outcome: Outcome
    ) -> int:
        if isinstance(outcome, list):
            self._pauses.pop(witness.url, None)
            self._store(checkpoint, outcome)
            stated_at = _note_standing(witness, checkpoint.size, outcome)
            compare_clocks(timezone.now(), stated_at, whose=f"the witness {witness.label}")
            lift_alarm(
                AlarmKind.WITNESS,
                f"The witness {witness.label} cosigned {checkpoint.size} entries.",
                about=witness.label,
            )
            return 1
        retry = self._pause_of(witness)
        retry.failures += 1
        retry.until = self.clock() + backoff(retry.failures, initial=1, maximum=LONGEST_PAUSE)
        message = str(outcome)
        log.warning(message)
        _note_trouble(witness, message)
        if isinstance(outcome, WitnessContradicts) and not _is_overtaken(tree, checkpoint, outcome):
            raise_alarm(AlarmKind.WITNESS, message, about=witness.label)
        return 0

    def _store(self, checkpoint: Checkpoint, cosignatures: Sequence[Cosignature]) -> None:
        with psycopg.connect(self.signer_url, connect_timeout=5) as signer:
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
                signer.execute(_ADD, values)
            if self.policy.is_satisfied_by(self._cosigners(signer, checkpoint)):
                signer.execute(_MEET, [checkpoint.pk])

    def _cosigners(
        self, signer: "psycopg.Connection[tuple[str]]", checkpoint: Checkpoint
    ) -> list[VerifierKey]:
        """Verify the stored cosignatures again and return their keys."""
        lines = signer.execute(_LINES, [checkpoint.pk]).fetchall()
        signatures = [Signature.of_line(line) for (line,) in lines]
        note = Note(Note.of(checkpoint.note.encode()).text, tuple(signatures))
        return [signature.key for signature in note.verified_by(self.policy.witness_keys)]


_ADD: Final = """
INSERT INTO audit_cosignature (checkpoint_id, name, key_id, line, stated_at)
VALUES (%s, %s, %s, %s, %s) ON CONFLICT DO NOTHING
"""
_LINES: Final = "SELECT line FROM audit_cosignature WHERE checkpoint_id = %s ORDER BY id"
_MEET: Final = "INSERT INTO audit_quorum (checkpoint_id) VALUES (%s) ON CONFLICT DO NOTHING"


def newest_checkpoint(tree: Tree) -> Checkpoint | None:
    """Return the current log's latest checkpoint, or None if nothing is signed yet."""
    rows = Checkpoint.objects.filter(origin=tree.origin, size__gt=0)
    return rows.order_by("-size").first()


def _asked(
    witness: WitnessAt,
    note: Note,
    known_sizes: dict[str, int],
    checkpoint: Checkpoint,
    proof_from: Callable[[int], tuple[bytes, ...]],
) -> Outcome:
    """Request one witness's cosignatures. Runs in a thread, so errors are returned."""
    # The stored size may belong to an earlier log, in which case the witness corrects it.
    old = min(known_sizes.get(witness.label, 0), checkpoint.size)
    try:
        return ask(witness, note, old, proof_from, partial(post, headers=_HEADERS))
    except (WitnessError, OutgoingError, OSError) as error:
        return error
    except ValueError as error:
        return WitnessRefused(
            f"Cannot build the consistency proof for the witness {witness.label}: {error}"
        )


def _is_overtaken(tree: Tree, submitted: Checkpoint, conflict: WitnessContradicts) -> bool:
    """Return whether the conflict is only due to a checkpoint that was signed in the meantime."""
    newest = newest_checkpoint(tree)
    known_size = conflict.known_size
    return (
        known_size is not None and newest is not None and submitted.size < known_size <= newest.size
    )


def _note_standing(witness: WitnessAt, size: int, cosignatures: Sequence[Cosignature]) -> datetime:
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


def _note_trouble(witness: WitnessAt, message: str) -> None:
    WitnessStanding.objects.update_or_create(
        label=witness.label,
        defaults={"url": witness.url, "asked_at": timezone.now(), "trouble": message},
    )
