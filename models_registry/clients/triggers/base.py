"""The retraining trigger interface, with its errors and data types.

A call that starts a run is made at most once, unless the tool is idempotent. The attempt is
recorded before the call, and a worker that finds such a record calls :meth:`Trigger.find` first.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Protocol


class TrainingToolError(Exception):
    """A call to a training tool failed.

    ``sentence`` is the user-facing message. ``wait`` is the requested retry delay in seconds.
    """

    def __init__(self, sentence: str, *, wait: float | None = None) -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.wait = wait or 0.0


class TrainingToolRejected(TrainingToolError):
    """A permanent failure. No run was started."""


class TrainingToolUnavailable(TrainingToolError):
    """A transient failure, such as a connection error or rate limit. No run was started."""


class TrainingToolOutcomeUnknown(TrainingToolError):
    """The response was missing or invalid, so a run may or may not have started."""


@dataclass(frozen=True)
class TrainingJob:
    """The parameters for starting a training run.

    Attributes:
        own_id: The request ID, shared across all systems.
        model: The model's name in MLflow.
        secret: The content of the secret file.
    """

    own_id: str
    model: str
    address: str
    ref: str = ""
    secret: str = field(default="", repr=False)
    parameters: Mapping[str, str] = field(default_factory=dict)
    expires_at: str = ""


@dataclass(frozen=True)
class RunRef:
    """A reference to a started or queued run. ``run_id`` is empty if the tool returned none."""

    run_id: str = ""
    url: str = ""


@dataclass(frozen=True)
class RunLookup:
    """The outcome of an earlier call: a run, no run, or the reason it is unknown (``doubt``)."""

    run_ref: RunRef | None = None
    doubt: str = ""


class RunPhase(StrEnum):
    """The phase of a training run."""

    WAITING = "waiting"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"


@dataclass(frozen=True)
class RunStatus:
    """The status of a training run, with its current reference."""

    phase: RunPhase
    sentence: str
    run_ref: RunRef


class Trigger(Protocol):
    """A client that starts and monitors training runs.

    Every method may make network calls, so do not call one inside a transaction. Every method may
    raise ``TrainingToolRejected``, ``TrainingToolUnavailable`` or ``TrainingToolOutcomeUnknown``.

    Attributes:
        name: The tool's display name.
        supports_polling: Whether the tool reports a run's status.
        is_idempotent: Whether a call can be repeated without starting a second run.
    """

    name: str
    supports_polling: bool
    is_idempotent: bool

    def find(self, order: TrainingJob, since: datetime) -> RunLookup:
        """Check whether a call made after ``since`` already started the run."""

    def begin(self, order: TrainingJob) -> RunRef:
        """Start the run."""

    def get_status(self, order: TrainingJob, begun: RunRef) -> RunStatus:
        """Return the run's status."""
