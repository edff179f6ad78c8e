"""Base class for CI system adapters."""

from abc import ABC
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from enum import Enum, auto
from typing import Any, ClassVar, Literal

from catalog.errors import InvalidInput
from integrations.ci_gates.models import GateConnection, GateRequest


@dataclass(frozen=True)
class GateRequestInput:
    """A gate request parsed from a CI system's payload.

    Attributes:
        callback_token: a token that is valid only for responding to this request.
        exempt_reason: why the run needs no change request.
    """

    external_id: str
    environment: str
    run: str = ""
    commit: str = ""
    repository: str = ""
    change_request: int | None = None
    link: str = ""
    callback: Mapping[str, Any] = field(default_factory=dict)
    callback_token: str = field(default="", repr=False)
    exempt_reason: str = ""


@dataclass(frozen=True)
class RunOutcome:
    """How the deployment that a gate approved has ended in the CI system.

    Attributes:
        result: ``errored`` if the effect is unknown, as after a cancellation or a timeout.
        status: the system's own name for the final state, such as ``canceled``.
    """

    result: Literal["succeeded", "failed", "errored"]
    status: str


class JobState(Enum):
    """Whether a job has passed the gate. ``WAITING`` may be for another rule or a reviewer."""

    UNKNOWN = auto()
    WAITING = auto()
    STARTED = auto()
    NEVER_STARTED = auto()


@dataclass(frozen=True)
class ConnectionCheck:
    """One finding of a connection test. ``warning`` also covers what could not be checked."""

    result: Literal["passed", "warning", "failed"]
    message: str


class CiSystemAdapter(ABC):
    """Adapts one CI system's deployment gate.

    Attributes:
        name: the key used in the API and the database.
        title: the display name.
        required_fields: the connection fields that must be set.
        timeout: how long the system waits for a decision.
        max_progress_updates: how many updates the system accepts before the decision.
        keepalive_interval: how often the system needs an update to keep waiting.
        reject_before_timeout: how long before the timeout to reject with an explanation.
        is_polled: whether Gatehouse polls for requests instead of receiving webhooks.
        jobs_call_api: whether the system's jobs call the gate API themselves.
        reports_outcome: whether the adapter implements ``fetch_outcome``.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    required_fields: ClassVar[tuple[str, ...]] = ()
    timeout: ClassVar[timedelta] = timedelta(days=30)
    max_progress_updates: ClassVar[int] = 0
    keepalive_interval: ClassVar[timedelta | None] = None
    reject_before_timeout: ClassVar[timedelta] = timedelta()
    is_polled: ClassVar[bool] = False
    jobs_call_api: ClassVar[bool] = False
    reports_outcome: ClassVar[bool] = False

    def validate(self, connection: GateConnection) -> None:
        """Validate a connection before it is saved.

        Raises:
            InvalidInput: a field is missing or not supported.
        """
        for name in ("url", "account", "environment", "secret", "credentials"):
            if name in self.required_fields and not getattr(connection, name):
                raise InvalidInput.for_field(name, f"{self.title} requires the field {name}.")
        if connection.environment and "environment" not in self.required_fields:
            raise InvalidInput.for_field(
                "environment",
                f"{self.title} sends the environment with each request. Leave this field empty.",
            )

    def test_connection(self, connection: GateConnection) -> Iterator[ConnectionCheck]:
        """Check the URL, credentials and permissions without deciding anything. Runs in the notifier.

        Raises:
            IntegrationError: reported as a failed check, after those already yielded.
        """
        return iter(())

    def parse_webhook(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> GateRequestInput | None:
        """Parse a webhook. Return None if it needs no decision.

        Raises:
            WebhookRejected: the signature or the body is invalid.
        """
        raise NotImplementedError

    def fetch_pending_requests(self, connection: GateConnection) -> Iterable[GateRequestInput]:
        """Fetch the waiting deployments of a polled system.

        Raises:
            TransientError: the system is unavailable.
        """
        return ()

    def fetch_outcome(self, connection: GateConnection, request: GateRequest) -> RunOutcome | None:
        """Fetch the outcome of an approved request. Return None while the run is still in progress.

        Polled until the deployment ends.

        Raises:
            EndpointGone: the system no longer knows the run.
            IntegrationError: the system is unavailable, or denies access.
        """
        raise NotImplementedError

    def fetch_job_state(self, connection: GateConnection, request: GateRequest) -> JobState:
        """Find out what became of a job whose approval may have arrived without a response.

        Raises:
            EndpointGone: the system no longer knows the run.
            TransientError: the system is unavailable.
        """
        return JobState.UNKNOWN

    def uses_callback(self, request: GateRequest) -> bool:
        """Return whether the decision is sent by callback instead of being polled by the job."""
        return True

    def send_progress(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Send a progress update.

        Raises:
            EndpointGone: the job is no longer waiting.
            IntegrationError: the system did not accept the update.
        """
        raise NotImplementedError

    def send_decision(
        self, connection: GateConnection, request: GateRequest, *, approved: bool, text: str
    ) -> None:
        """Approve or reject the deployment.

        Raises:
            EndpointGone: the job is no longer waiting and was not approved.
            PermanentError: the system rejected the call, and the job is still waiting.
            TransientError: the outcome is unknown.
        """
        raise NotImplementedError
