"""Request cosignatures from a witness over HTTP, using a caller-supplied transport."""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final, Protocol

from audit.tlog.checkpoints import Checkpoint, parse_decimal
from audit.tlog.errors import TlogError
from audit.tlog.keys import VerifierKey
from audit.tlog.notes import Note, Signature
from audit.tlog.policy_file import Policy
from audit.witness.submission import ADD_CHECKPOINT_PATH, CheckpointSubmission

MAX_ATTEMPTS: Final = 3
"""If the witness has cosigned a different size, it returns that size and the request is repeated."""
MAX_TIMESTAMP: Final = 253_402_300_799
"""The POSIX time at the end of the year 9999, the latest that ``datetime`` supports."""
_MAX_EXCERPT_LENGTH: Final = 200
ProofBuilder = Callable[[int], tuple[bytes, ...]]
"""Returns the consistency proof from a smaller size to that of the checkpoint; empty from 0."""


class WitnessResponse(Protocol):
    """The parts of an HTTP response that this client uses."""

    @property
    def status(self) -> int:
        """The HTTP status code."""

    @property
    def text(self) -> str:
        """The response body."""


HttpPostFunction = Callable[[str, bytes], WitnessResponse]


@dataclass(frozen=True)
class WitnessEndpoint:
    """A witness from the policy, with its URL, names and keys."""

    url: str
    names: tuple[str, ...]
    keys: tuple[VerifierKey, ...]

    @property
    def label(self) -> str:
        """The witness's display name."""
        return ", ".join(self.names)


def get_witness_endpoints(policy: Policy) -> list[WitnessEndpoint]:
    """Return the policy's witnesses that have a URL. Keys that share a URL belong to one witness."""
    names_by_url: dict[str, list[str]] = {}
    for name, party in policy.witnesses.items():
        if party.url:
            names_by_url.setdefault(party.url.rstrip("/"), []).append(name)
    return [
        WitnessEndpoint(url, tuple(names), tuple(policy.witnesses[name].key for name in names))
        for url, names in names_by_url.items()
    ]


@dataclass(frozen=True)
class Cosignature:
    """A verified cosignature with its key and POSIX time."""

    signature: Signature
    key: VerifierKey
    stated_at: int


class WitnessError(Exception):
    """A witness did not cosign. ``message`` explains why."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class WitnessRejected(WitnessError):
    """The witness rejected the request or sent an invalid response. Needs an operator's attention."""


class WitnessConflict(WitnessError):
    """The witness has seen a different or larger tree, so the log was truncated, restored or forked.

    Attributes:
        known_size: The size that the witness reported, if any.
    """

    def __init__(self, message: str, known_size: int | None) -> None:
        super().__init__(message)
        self.known_size = known_size


def request_cosignatures(
    witness: WitnessEndpoint, note: Note, old: int, proof_from: ProofBuilder, post: HttpPostFunction
) -> list[Cosignature]:
    """Request and verify a witness's cosignatures on a checkpoint.

    Args:
        witness: The witness.
        note: The signed checkpoint.
        old: The size that the witness last cosigned, or 0 if unknown.
        proof_from: Builds consistency proofs.
        post: Sends an HTTP POST request. Its exceptions propagate.

    Raises:
        WitnessRejected: The request failed and retrying does not help.
        WitnessConflict: The witness has seen a different history of this log.
    """
    checkpoint = Checkpoint.from_text(note.text)
    for _ in range(MAX_ATTEMPTS):
        submission = CheckpointSubmission(old, proof_from(old) if old else (), bytes(note))
        response = post(witness.url + ADD_CHECKPOINT_PATH, bytes(submission))
        if response.status == HTTPStatus.OK:
            return _verify_cosignatures(witness, note, response.text)
        if response.status != HTTPStatus.CONFLICT:
            raise _build_error(witness, checkpoint, response)
        known_size = _parse_known_size(witness, response)
        if known_size > checkpoint.size:
            raise WitnessConflict(
                f"The witness {witness.label} has seen {known_size} entries of "
                f"{checkpoint.origin}, but this log has only {checkpoint.size}. Published entries "
                "are missing.",
                known_size,
            )
        if known_size == old == checkpoint.size:
            raise WitnessConflict(
                f"The witness {witness.label} has seen a different tree of size {known_size} for "
                f"{checkpoint.origin}. The log was forked.",
                known_size,
            )
        old = known_size
    raise WitnessRejected(f"The witness {witness.label} reports a different size on every request.")


def _parse_known_size(witness: WitnessEndpoint, response: WitnessResponse) -> int:
    try:
        return parse_decimal(response.text.removesuffix("\n"))
    except TlogError as error:
        raise WitnessRejected(
            f"The witness {witness.label} rejected the old size without reporting its own."
        ) from error


def _build_error(
    witness: WitnessEndpoint, checkpoint: Checkpoint, response: WitnessResponse
) -> WitnessError:
    excerpt = "".join(
        character for character in response.text[:_MAX_EXCERPT_LENGTH] if character.isprintable()
    ).strip()
    quoted = f" (“{excerpt}”)" if excerpt else ""
    prefix = f"The witness {witness.label}"
    match response.status:
        case HTTPStatus.UNPROCESSABLE_ENTITY:
            return WitnessConflict(
                f"{prefix} reports that the {checkpoint.size} entries of {checkpoint.origin} are "
                f"inconsistent with its last checkpoint{quoted}. The log was forked.",
                None,
            )
        case HTTPStatus.NOT_FOUND:
            return WitnessRejected(f"{prefix} does not know the log {checkpoint.origin}{quoted}.")
        case HTTPStatus.FORBIDDEN:
            return WitnessRejected(f"{prefix} does not trust the log's signing key{quoted}.")
    return WitnessRejected(f"{prefix} returned HTTP {response.status}{quoted}.")


def _verify_cosignatures(witness: WitnessEndpoint, note: Note, body: str) -> list[Cosignature]:
    """Verify and return the cosignatures by the witness's keys, ignoring all others."""
    try:
        cosigned = Note.parse(f"{note.text}\n{body}".encode())
        cosignatures = [
            Cosignature(signature, key, key.verify(note.text, signature.payload) or 0)
            for signature in cosigned.signatures
            for key in filter_cosignature_keys(witness.keys)
            if signature.is_by(key)
        ]
    except TlogError as error:
        raise WitnessRejected(
            f"The witness {witness.label} returned an invalid cosignature: {error}"
        ) from error
    if not cosignatures:
        raise WitnessRejected(
            f"The witness {witness.label} did not sign with any of its keys in the policy."
        )
    if not all(0 < cosignature.stated_at <= MAX_TIMESTAMP for cosignature in cosignatures):
        raise WitnessRejected(f"The witness {witness.label} returned an invalid timestamp.")
    return cosignatures


def filter_cosignature_keys(keys: Collection[VerifierKey]) -> list[VerifierKey]:
    """Return the keys that can make cosignatures."""
    return [key for key in keys if key.type.is_cosignature]
