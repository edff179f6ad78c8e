"""The trigger interface, with its errors and data types."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Protocol


class TriggerError(Exception):
    """A call to a tool failed.

    ``sentence`` is the user-facing message. ``wait`` is the requested retry delay in seconds.
    """

    def __init__(self, sentence: str, *, wait: float | None = None) -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.wait = wait or 0.0
        self.is_unsent = False
        """Whether neither this call nor an earlier one has started the run."""


class TriggerRejected(TriggerError):
    """A permanent failure. No run was started."""


class TriggerUnavailable(TriggerError):
    """A transient failure, such as a connection error or rate limit. No run was started."""


class TriggerOutcomeUnknown(TriggerError):
    """The response was missing or invalid, so a run may or may not have started."""


@dataclass(frozen=True, kw_only=True)
class Job:
    """The run to start.

    Attributes:
        own_id: Identifies the run in every system.
        id_input: The name under which the run receives ``own_id``.
        inputs: The other values from Gatehouse. As variables, they are named ``GATEHOUSE_NAME``.
        parameters: The user's values, whose names never change.
        payload: Returns the body of a webhook.
        prefers_inputs: Whether to send inputs where the kind of trigger leaves the choice.
    """

    own_id: str
    address: str
    ref: str
    secret: str = field(repr=False)
    id_input: str
    inputs: Mapping[str, str]
    payload: Callable[[], Mapping[str, object]]
    parameters: Mapping[str, str] = field(default_factory=dict)
    prefers_inputs: bool = False

    @property
    def id_variable(self) -> str:
        return _to_variable(self.id_input)

    def as_inputs(self) -> dict[str, str]:
        return {**self.parameters, self.id_input: self.own_id, **self.inputs}

    def as_variables(self) -> dict[str, str]:
        own = {_to_variable(name): value for name, value in self.inputs.items()}
        return {**self.parameters, self.id_variable: self.own_id, **own}


def _to_variable(name: str) -> str:
    return f"GATEHOUSE_{name.removeprefix('gatehouse_').upper()}"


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
    """The phase of a run."""

    WAITING = "waiting"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"


@dataclass(frozen=True)
class RunStatus:
    """The status of a run, with its current reference."""

    phase: RunPhase
    sentence: str
    run_ref: RunRef


class Trigger(Protocol):
    """A client that starts and monitors runs.

    Every method may make network calls, so do not call one inside a transaction. Every method may
    raise ``TriggerRejected``, ``TriggerUnavailable`` or ``TriggerOutcomeUnknown``.

    Attributes:
        name: The tool's display name.
        supports_polling: Whether the tool reports a run's status.
        is_idempotent: Whether a call can be repeated without starting a second run.
    """

    name: str
    supports_polling: bool
    is_idempotent: bool

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Check whether a call made after ``since`` already started the run."""

    def begin(self, job: Job) -> RunRef:
        """Start the run."""

    def get_status(self, job: Job, begun: RunRef) -> RunStatus:
        """Return the run's status."""
