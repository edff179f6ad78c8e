"""An executor's handle on a deployment: its lease and its stored steps.

Every write runs in a short transaction that locks the deployment and checks the lease (fencing). A
worker that has lost the lease stops there with :class:`LeaseLost`.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any, NoReturn

from django.conf import settings
from django.db import transaction
from django.db.models import QuerySet
from django.utils import timezone

from audit.recording.event_types import EventName
from audit.recording.record import record
from catalog.models import ArtifactVersion, get_system_user
from common.db.compiled_query import compiled_query
from common.leases import Lease, LeaseLost
from common.long_polls.channels import get_request_channel, publish_on_commit
from deployments.models import (
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepType,
    Target,
)
from deployments.models.deployment import load_steps, lock_deployment
from releases.calendar.environment_calendar import load_request_calendar
from releases.clearance import check_clearance
from releases.models import ChangeRequest
from releases.quarantine.lookup import find_release_quarantines, get_active_quarantines
from releases.states import ChangeRequestState
from releases.workflow import transitions

WAS_NEW_KEY = "was_new"
"""Set in a rollback step's record if there was no previous version to restore."""

STOPPED_MESSAGE = "A user stopped the deployment."

MAX_MESSAGE_LENGTH = 2000
"""Messages from clusters and executors are truncated, so that an event always fits in an audit entry."""


STOP_CHECK_INTERVAL_SECONDS = 5.0
"""The maximum delay before a waiting step notices a quarantine or freeze.

External changes always check first.
"""


MIN_POLL_INTERVAL = timedelta(seconds=0.2)
MAX_POLL_INTERVAL = timedelta(seconds=5)
POLLS_PER_SECOND = 10
"""The budget that all running deployments share, until each has reached the longest interval."""


class DeploymentSuspended(Exception):
    """The current step has to wait. The worker releases the deployment, and any worker resumes it later."""

    def __init__(self, resume_at: datetime) -> None:
        super().__init__(f"Suspended until {resume_at.isoformat()}.")
        self.resume_at = resume_at


class DeploymentBlocked(Exception):
    """The deployment must stop and roll back, for example because its release was quarantined."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class StoppedByFreeze(DeploymentBlocked):
    """A freeze has started that rolls back deployments in progress."""


class OutcomeUnknown(Exception):
    """The deployment must stop, but an earlier call may have reached the target and cannot be undone."""


def require_not_stopped(deployment: Deployment) -> None:
    """Raise ``DeploymentBlocked`` if a user stopped the deployment and it is not rolling back yet."""
    if deployment.stopped_at and not deployment.reason:
        raise DeploymentBlocked(STOPPED_MESSAGE)


def get_lease_expiry() -> datetime:
    """Return the expiry time of a lease acquired now."""
    return timezone.now() + timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS)


def deployment_lease(deployment: Deployment) -> Lease[Deployment]:
    """Return the lease that the loaded row records."""
    return Lease(deployment, timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS))


def poll_interval(waited: timedelta) -> timedelta:
    """Return the time until the next poll. It grows with the wait and with the number of deployments."""
    running = Deployment.objects.filter(state=DeploymentState.RUNNING).count()
    fair_share = timedelta(seconds=running / POLLS_PER_SECOND)
    longest = min(MAX_POLL_INTERVAL, timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS / 3))
    return min(max(waited / 3, fair_share, MIN_POLL_INTERVAL), longest)


def sanitize_message(message: str) -> str:
    """Clean and truncate an external message so that it can be stored and displayed."""
    cleaned = message.encode("utf-8", "replace").decode().replace("\x00", "").strip()
    return cleaned if len(cleaned) <= MAX_MESSAGE_LENGTH else f"{cleaned[:MAX_MESSAGE_LENGTH]}…"


@compiled_query("cluster", "environment", "environment__project")
def _load_target(environment_id: int) -> QuerySet[Target]:
    return Target.objects.filter(environment=environment_id)


class Work:
    """The state that an executor reads and writes while it holds the lease.

    Attributes:
        deployment: the row as it was when claimed.
        steps: the steps in order, updated by this object's methods.
        is_resumed: whether an earlier turn started the deployment.
    """

    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.holder = deployment.lease_holder
        self.steps = load_steps(deployment.pk)
        self.is_resumed = False
        self._renewed_at = time.monotonic()
        self._checked_at = float("-inf")

    @property
    def change_request(self) -> ChangeRequest:
        """The change request being deployed."""
        return self.deployment.change_request

    @cached_property
    def target(self) -> Target:
        """The deployment target. It cannot change while the deployment is in progress."""
        for target in _load_target(self.deployment.environment_id):
            return target
        raise Target.DoesNotExist

    @property
    def is_past_deadline(self) -> bool:
        return timezone.now() >= self.deployment.give_up_at

    @property
    def may_have_applied(self) -> bool:
        """Whether an apply has succeeded or has an unknown result."""
        states = (StepState.DONE, StepState.RUNNING)
        return any(step.verb == StepType.APPLY and step.state in states for step in self.steps)

    def step(self, verb: StepType) -> DeploymentStep:
        return next(step for step in self.steps if step.verb == verb)

    def open(self, verb: StepType) -> list[DeploymentStep]:
        return [step for step in self.steps if step.verb == verb and step.is_open]

    # The lease

    def check_lease(self, deployment: Deployment) -> Deployment:
        """Return the locked row if this worker still holds its lease.

        Raises:
            LeaseLost: another worker holds the lease.
        """
        if deployment.lease_holder != self.holder or deployment.state != DeploymentState.RUNNING:
            raise LeaseLost(f"{self.holder} no longer holds deployment {deployment.pk}.")
        return deployment

    @contextmanager
    def leased(self) -> Iterator[Deployment]:
        """Open a short transaction that locks the deployment and renews the lease.

        Raises:
            LeaseLost: another worker holds the lease.
        """
        with transaction.atomic(durable=True):
            deployment = self.check_lease(lock_deployment(self.deployment.pk))
            deployment.change_request = self.change_request
            deployment_lease(deployment).renew()
            yield deployment
        self._renewed_at = time.monotonic()

    def confirm(self) -> None:
        """Check the lease, stops, quarantines and freezes immediately before an external change.

        Raises:
            DeploymentBlocked: the deployment must stop.
        """
        with self.leased() as deployment:
            self._check_not_blocked(deployment)

    def require_clearance(self) -> None:
        """Call before the first change to the target. The clearance of an earlier turn is no longer valid.

        Raises:
            DeploymentBlocked: the request may not be deployed now.
        """
        if not self.is_resumed:
            return
        self.confirm()
        if reasons := check_clearance(self.change_request).reasons:
            raise DeploymentBlocked(
                f"The deployment was delayed and is no longer allowed. {' '.join(reasons)} "
                "Submit a new change request."
            )

    def _check_not_blocked(self, locked: Deployment, *, max_age: float = 0.0) -> None:
        """Raise if a user stopped it, its content was quarantined, or a freeze with rollback has started.

        Args:
            max_age: reuse a result that is at most this many seconds old.
        """
        require_not_stopped(locked)
        if self.deployment.reason or time.monotonic() - self._checked_at < max_age:
            return  # already rolling back, or checked recently
        if self.change_request.report_only:
            return
        quarantines = get_active_quarantines(
            find_release_quarantines(self.change_request.release, self.versions)
        )
        if quarantines:
            raise DeploymentBlocked(
                " ".join(f"{quarantine.log_message}." for quarantine in quarantines)
            )
        now = timezone.now()
        for restriction in load_request_calendar(self.change_request, at=now).get_restrictions(now):
            if restriction.requires_rollback:
                raise StoppedByFreeze(
                    f"The freeze {restriction.entry.name} started, and it rolls back deployments in progress."
                )
        self._checked_at = time.monotonic()

    @cached_property
    def versions(self) -> list[ArtifactVersion]:
        """The release's items."""
        return list(self.change_request.release.artifact_versions.select_related("artifact"))

    def keep(self) -> None:
        """Renew the lease once a third of it has elapsed. Call this between external requests."""
        if time.monotonic() - self._renewed_at > settings.CARRY_OUT_LEASE_SECONDS / 3:
            self.confirm()

    # Steps

    def begin(self, step: DeploymentStep) -> None:
        """Mark a step as running. A resumed step checks for a quarantine or freeze here."""
        with self.leased() as deployment:
            self._check_not_blocked(deployment, max_age=STOP_CHECK_INTERVAL_SECONDS)
            step.state = StepState.RUNNING
            step.started_at = step.started_at or timezone.now()
            step.save(update_fields=["state", "started_at"])

    def say(self, step: DeploymentStep, sentence: str) -> None:
        """Update the step's progress message if it has changed."""
        if sanitize_message(sentence) == step.sentence:
            self.keep()
            return
        with self.leased() as deployment:
            self._check_not_blocked(deployment, max_age=STOP_CHECK_INTERVAL_SECONDS)
            step.sentence = sanitize_message(sentence)
            step.save(update_fields=["sentence"])

    def warn(self, step: DeploymentStep, message: str) -> None:
        """Show a problem that delays the step to waiting pipelines. An empty message removes it."""
        if (warning := sanitize_message(message)) != step.record.get("warning", ""):
            self.remember(step, warning=warning)
            publish_on_commit(get_request_channel(self.change_request.number))

    def remember(self, step: DeploymentStep, **facts: Any) -> None:
        """Store values that are needed to resume the step."""
        with self.leased():
            step.record = step.record | facts
            step.save(update_fields=["record"])

    def time_since(self, step: DeploymentStep, marker: str) -> timedelta:
        """Return the time since any worker first passed ``marker`` for this step."""
        if marker not in step.record:
            self.remember(step, **{marker: timezone.now().isoformat()})
        return timezone.now() - datetime.fromisoformat(step.record[marker])

    def change_once(
        self, step: DeploymentStep, marker: str, change: Callable[[], object]
    ) -> timedelta:
        """Change the outside system, unless an earlier turn did, and return the time since the change.

        ``change`` must be idempotent: a worker can die before it has stored the marker.
        """
        if marker not in step.record:
            self.confirm()
            change()
        return self.time_since(step, marker)

    def suspend(
        self,
        step: DeploymentStep,
        message: str,
        *,
        interval: timedelta | None = None,
        at_most: timedelta | None = None,
    ) -> NoReturn:
        """Show what the step is waiting for and free the worker. The executor is called again later.

        Args:
            interval: the time until then; by default :func:`poll_interval`.
            at_most: the remaining wait, if it is known.

        Raises:
            DeploymentSuspended: always.
        """
        self.say(step, message)
        now = timezone.now()
        delay = poll_interval(now - (step.started_at or now)) if interval is None else interval
        raise DeploymentSuspended(now + (delay if at_most is None else min(delay, at_most)))

    def ask(self, step: DeploymentStep, event: EventName, **facts: Any) -> None:
        """Record an event on the change request that notifies users, at most once per step."""
        if "asked" in step.record:
            return
        with self.leased():
            step.record = step.record | {"asked": True}
            step.save(update_fields=["record"])
            record(event, subject=self.change_request, by=get_system_user(), **facts)

    def done(
        self,
        step: DeploymentStep,
        sentence: str,
        *,
        event: EventName | None = None,
        keep_in_mind: dict[str, Any] | None = None,
        **facts: Any,
    ) -> None:
        """Complete a step, record its event, and reset the deployment's retry count."""
        with self.leased() as deployment:
            self._close(step, StepState.DONE, sentence)
            step.record = step.record | (keep_in_mind or {})
            step.save()
            if deployment.tries:
                deployment.tries = 0
                deployment.save(update_fields=["tries"])
            if event is not None:
                record(event, subject=deployment, by=get_system_user(), **facts)

    def failed(self, step: DeploymentStep, sentence: str) -> None:
        """Mark one step as failed without ending the deployment."""
        with self.leased():
            self._close(step, StepState.FAILED, sentence)
            step.save()

    @staticmethod
    def _close(step: DeploymentStep, state: StepState, sentence: str) -> None:
        step.state = state
        step.sentence = sanitize_message(sentence)
        step.finished_at = timezone.now()

    def start_verification(self) -> None:
        """Move the change request to the verifying state. Idempotent."""
        with transaction.atomic(durable=True):
            deployment = Deployment.objects.lock_with_request(self.deployment.pk)
            self.check_lease(deployment)
            if deployment.change_request.state == ChangeRequestState.DEPLOYING:
                transitions.mark_verifying(deployment.change_request, by=get_system_user())
            self.deployment.change_request = deployment.change_request

    # Deprecated aliases for executors written against version 0.2.
    out_of_time = is_past_deadline
    has_changed_something = may_have_applied
    still_leased = check_lease
    everything_is_rolled_out = start_verification


# Deprecated alias for executors written against version 0.2.
MayNotGoOn = DeploymentBlocked
