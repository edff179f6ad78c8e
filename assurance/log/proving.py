"""Verify audit events on demand, from the stored bytes to the checkpoint signatures.

Nothing precomputed is trusted: the entry is rehashed, the inclusion path is read from the published
tiles, and signatures are checked against the trusted keys. The result still comes from Gatehouse.
Use the ``.tlog-proof`` to verify independently.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Final, NamedTuple

import orjson

from assurance.log.salted import Salted, salted_values
from audit.doctor.finding import rows
from audit.models import Checkpoint, Event, Tree
from audit.parts import part_of
from audit.record import commitment
from audit.sealing import log_files, newest_checkpoint, note_of
from audit.times import in_utc
from audit.tlog.errors import TlogError
from audit.tlog.keys import VerifierKey
from audit.tlog.merkle import check_inclusion, inclusion_path
from audit.tlog.notes import Verified, open_checkpoint
from audit.tlog.policy_file import Policy
from audit.tlog.tiles import TileNodes
from audit.witness.trust import NoPolicy, log_keys, witness_policy

DONE: Final = "done"
FAILED: Final = "failed"
WAITING: Final = "waiting"
SKIPPED: Final = "skipped"
ERRORED: Final = "errored"

_SHOWN: Final = 16
_PLACE: Final = "Log position"
_INCLUSION: Final = "Inclusion proof"
_SIGNATURE: Final = "Log signature"
_WITNESSES: Final = "Witnesses"

_BESIDE: Final = """
SELECT e.id, l.idx, l.leaf_hash, coalesce(s.last_seq, 0), (SELECT count(*) FROM audit_event n
    WHERE n.stream = e.stream AND n.stream_seq BETWEEN e.stream_seq - 1 AND e.stream_seq + 1), r.reason
FROM audit_event e
    LEFT JOIN audit_leaf l ON l.event_id = e.id
    LEFT JOIN audit_refusedentry r ON r.event_id = e.id
    LEFT JOIN audit_stream s ON s.stream = e.stream
WHERE e.id = ANY(%s)
"""


class _Beside(NamedTuple):
    """An event's position in the tree and in its stream.

    Attributes:
        idx: The leaf index, if the event is sequenced.
        leaf_hash: The hash stored in the tree.
        last: The stream's last sequence number.
        around: The number of events with this or an adjacent sequence number.
        refused: Why the sequencer rejected the event, if it did.
    """

    idx: int | None
    leaf_hash: bytes | None
    last: int
    around: int
    refused: str | None


@dataclass(frozen=True)
class Check:
    """One verification step, with the fields that the steps component renders.

    Attributes:
        state: ``done``, ``failed``, ``waiting``, ``skipped`` or ``errored`` (could not run).
    """

    name: str
    state: str
    detail: str


@dataclass(frozen=True)
class Proven:
    """The verification result for one event."""

    event: Event
    checks: Sequence[Check]

    @property
    def state(self) -> str:
        """The worst step state: failed, errored, waiting or done."""
        states = {check.state for check in self.checks}
        return next((result for result in (FAILED, ERRORED, WAITING) if result in states), DONE)

    @property
    def failures(self) -> list[str]:
        """The messages of the steps that failed or errored."""
        return [check.detail for check in self.checks if check.state in {FAILED, ERRORED}]


@dataclass(frozen=True)
class ProvenPage:
    """The verification results for a page of events."""

    each: Sequence[Proven]

    @property
    def wrong(self) -> list[Proven]:
        """The events that failed or could not be verified."""
        return [result for result in self.each if result.failures]

    @property
    def tone(self) -> str:
        if self.wrong:
            return "bad"
        return "good" if self._sealed == len(self.each) else "warn"

    @property
    def title(self) -> str:
        if self.wrong:
            return f"{len(self.wrong)} of {len(self.each)} events failed verification"
        return (
            "All events on this page are verified"
            if self.tone == "good"
            else "Some events are not sealed yet"
        )

    @property
    def sentence(self) -> str:
        return (
            f"{len(self.each)} entries were rehashed and compared with this page. {self._sealed} "
            "of them have an inclusion proof to a signed checkpoint."
        )

    @property
    def about_the_log(self) -> list[Check]:
        """The signature and witness steps of the first event that has them."""
        return next(
            (
                [check for check in result.checks if check.name in {_SIGNATURE, _WITNESSES}]
                for result in self.each
                if any(check.name == _SIGNATURE for check in result.checks)
            ),
            [],
        )

    @property
    def _sealed(self) -> int:
        return sum(
            any(c.name == _INCLUSION and c.state == DONE for c in result.checks)
            for result in self.each
        )


@dataclass(frozen=True)
class _Head:
    """A parsed checkpoint and the results of checking its signatures."""

    size: int
    root: bytes
    nodes: TileNodes
    checks: Sequence[Check]


@dataclass
class Prover:
    """Verifies several events, loading keys, checkpoints and tiles only once."""

    _heads: dict[int, _Head | Check] = field(default_factory=dict)
    _covering: list[Checkpoint] = field(default_factory=list)

    def prove(self, event: Event, position: _Beside, private_values: Salted) -> Proven:
        """Verify one event, given its position and its unerased private values with their salts."""
        raw = bytes(event.entry)
        leaf = hashlib.sha256(b"\x00" + raw).digest()
        checks = [_entry(event, raw, leaf), _columns(event, raw), _number(event, position)]
        if position.refused is not None:
            checks.append(
                Check(_PLACE, FAILED, f"The sequencer rejected this event. {position.refused}")
            )
        elif position.idx is None:
            checks.append(Check(_PLACE, WAITING, _NOT_YET))
        else:
            checks.append(_place(position, leaf))
            checks += self._in_the_tree(position.idx, leaf)
        return Proven(event, [*checks, _texts(event, private_values)])

    def _in_the_tree(self, index: int, leaf: bytes) -> list[Check]:
        checkpoint = self._checkpoint_above(index)
        if checkpoint is None:
            return [Check("Signed checkpoint", WAITING, _NOT_SIGNED)]
        head = self._head(checkpoint)
        if isinstance(head, Check):
            return [head]
        return [_inclusion(index, leaf, head), *head.checks]

    def _checkpoint_above(self, index: int) -> Checkpoint | None:
        for cached in self._covering:
            if cached.size > index:
                return cached
        checkpoint = newest_checkpoint(above=index)
        if checkpoint is not None:
            self._covering.append(checkpoint)
        return checkpoint

    def _head(self, checkpoint: Checkpoint) -> _Head | Check:
        if checkpoint.pk not in self._heads:
            self._heads[checkpoint.pk] = self._opened(checkpoint)
        return self._heads[checkpoint.pk]

    def _opened(self, checkpoint: Checkpoint) -> _Head | Check:
        try:
            keys, policy = self._trusted
            all_keys = [*keys, *(policy.witness_keys if policy else [])]
            parsed, verified, _ = open_checkpoint(bytes(note_of(checkpoint)), all_keys)
            nodes = TileNodes(parsed.size, log_files().read)
        except (NoPolicy, TlogError, OSError) as error:
            return Check(_SIGNATURE, FAILED, f"The checkpoint cannot be trusted: {error}")
        checks = (_signature(parsed.size, verified, keys), _witnesses(verified, policy))
        return _Head(parsed.size, parsed.root, nodes, checks)

    @cached_property
    def _trusted(self) -> tuple[list[VerifierKey], Policy | None]:
        return log_keys(Tree.objects.get()), witness_policy()


def prove(event: Event) -> Proven:
    """Verify one event in a constant number of queries."""
    [result] = prove_all([event])
    return result


def prove_all(events: Sequence[Event]) -> list[Proven]:
    """Reload the events with their entries and verify them."""
    ids = [event.pk for event in events]
    stored = Event.objects.in_bulk(ids)
    position = {pk: _Beside(*rest) for pk, *rest in rows(_BESIDE, ids)}
    private_values = salted_values(ids)
    verifier = Prover()
    return [verifier.prove(stored[pk], position[pk], private_values.get(pk, {})) for pk in ids]


_NOT_YET: Final = "The event is recorded but not sealed yet. This takes about a second."
_NOT_SIGNED: Final = "No signed checkpoint covers this event yet. This takes about a second."


def _entry(event: Event, raw: bytes, leaf: bytes) -> Check:
    name = "Entry hash"
    if leaf != bytes(event.leaf_hash):
        return Check(
            name,
            FAILED,
            f"The entry was modified: its {len(raw):,} bytes hash to {_short(leaf)}, but "
            f"{_short(bytes(event.leaf_hash))} was recorded.",
        )
    return Check(
        name,
        DONE,
        f"Rehashed {len(raw):,} bytes. SHA-256(0x00 ‖ entry) is {_short(leaf)}, which matches the "
        "recorded hash.",
    )


def _columns(event: Event, raw: bytes) -> Check:
    name = "Displayed fields"
    try:
        parsed = orjson.loads(raw)
    except ValueError:
        return Check(name, FAILED, "The entry is not valid JSON, so its fields cannot be compared.")
    expected: dict[str, Any] = {
        "at": in_utc(event.recorded_at),
        "body": event.facts,
        "db": event.db_user,
        "id": str(event.uid),
        "s": event.stream,
        "seq": event.stream_seq,
        "v": 1,
    }
    body = parsed.get("body", {})
    columns = (event.type, event.actor, event.project)
    entry_fields = (body.get("type"), body.get("actor", {}).get("id"), body.get("project"))
    if parsed != expected or columns != entry_fields:
        return Check(name, FAILED, "The database columns do not match the entry.")
    return Check(name, DONE, "The displayed time, actor, type, project and data match the entry.")


def _number(event: Event, position: _Beside) -> Check:
    name = "Sequence number"
    seq, last = event.stream_seq, position.last
    if not 1 <= seq <= last or position.around != 1 + (seq > 1) + (seq < last):
        return Check(
            name,
            FAILED,
            f"This is event {seq} of {last} in {event.stream}, but an adjacent event is missing. "
            "An entry was deleted.",
        )
    return Check(
        name,
        DONE,
        f"This is event {seq} of {last} in {event.stream}. No adjacent event is missing.",
    )


def _place(position: _Beside, leaf: bytes) -> Check:
    name = _PLACE
    if position.leaf_hash is None or bytes(position.leaf_hash) != leaf:
        return Check(name, FAILED, f"The log has a different hash at index {position.idx:,}.")
    return Check(name, DONE, f"The log has this hash at index {position.idx:,} (zero-based).")


def _inclusion(index: int, leaf: bytes, head: _Head) -> Check:
    name = _INCLUSION
    try:
        path = inclusion_path(index, head.size, head.nodes)
        check_inclusion(index, head.size, leaf, path, head.root)
    except OSError as error:
        return Check(name, ERRORED, f"Cannot read the published tiles: {error}.")
    except TlogError as error:
        return Check(name, FAILED, f"The published tiles do not lead to the signed root. {error}")
    hashes = "1 hash" if len(path) == 1 else f"{len(path)} hashes"
    return Check(
        name,
        DONE,
        f"A path of {hashes} from the published tiles leads to the signed root of {head.size:,} entries.",
    )


def _signature(size: int, verified: Sequence[Verified], keys: Sequence[VerifierKey]) -> Check:
    name = _SIGNATURE
    signers = [signature.key for signature in verified if signature.key in keys]
    if not signers:
        return Check(
            name,
            FAILED,
            f"The checkpoint of {size:,} entries is not signed by a trusted log key.",
        )
    signer_names = " and ".join(f"{key.name} (key {key.key_id.hex()})" for key in signers)
    return Check(name, DONE, f"The checkpoint of {size:,} entries is signed by {signer_names}.")


def _witnesses(verified: Sequence[Verified], policy: Policy | None) -> Check:
    name = _WITNESSES
    if policy is None or not policy.witnesses:
        return Check(
            name,
            SKIPPED,
            "No witnesses are configured, so only the log's own signature was checked.",
        )
    cosigned = [signature for signature in verified if signature.key in policy.witness_keys]
    witnesses = " and ".join(map(_cosigned, cosigned)) or "no witness"
    if not policy.is_satisfied_by([signature.key for signature in cosigned]):
        return Check(
            name,
            WAITING,
            f"Cosigned by {witnesses}. The witness policy requires more cosignatures.",
        )
    return Check(
        name,
        DONE,
        f"Cosigned by {witnesses}. The cosignatures are valid and satisfy the witness policy.",
    )


def _texts(event: Event, private_values: Salted) -> Check:
    name = "Personal data"
    commitments = part_of(event.facts, "private")
    if not commitments:
        return Check(name, SKIPPED, "The entry has no personal data fields.")
    mismatched = [
        field_name
        for field_name, (salt, value) in private_values.items()
        if commitments.get(field_name) != commitment(field_name, value, salt)
    ]
    if mismatched:
        return Check(
            name,
            FAILED,
            f"These fields do not match their commitments in the entry: {', '.join(sorted(mismatched))}.",
        )
    erased = len(commitments) - len(private_values)
    more = f" {erased} were erased." if erased else ""
    return Check(
        name,
        DONE,
        f"{len(private_values)} of {len(commitments)} fields are stored and match their commitments.{more}",
    )


def _short(digest: bytes) -> str:
    return f"{digest.hex()[:_SHOWN]}…"


def _cosigned(by: Verified) -> str:
    at = datetime.fromtimestamp(by.time or 0, UTC)
    return f"{by.key.name} (key {by.key.key_id.hex()}) at {at:%Y-%m-%d %H:%M:%S} UTC"
