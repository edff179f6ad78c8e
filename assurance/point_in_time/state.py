"""Assemble the complete state of an environment at a point in time."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from django.utils import timezone

from assurance.point_in_time.approvals import (
    ApprovalHistory,
    PolicyReference,
    find_active_policy_event,
    find_deployment_in_progress,
    get_approval_history,
)
from assurance.point_in_time.baselines import get_baselines_at
from assurance.point_in_time.history import EventHistory, get_event_data
from assurance.point_in_time.live_state import PastLiveState, get_past_live_state
from assurance.point_in_time.past_deployments import PastDeployment, get_past_deployment
from assurance.point_in_time.permissions import (
    PastPermission,
    get_past_permissions,
    get_superusers_at,
)
from audit.models import Event
from catalog.access.audit_log_readers import AuditScope
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import Environment, User

MAX_MALFORMED_SHOWN: Final = 20
"""The maximum number of malformed events that are listed individually."""


@dataclass(frozen=True)
class PointInTimeState:
    """An environment at a point in time.

    Attributes:
        running: The deployed artifacts.
        live: The drift, snapshot sources and deployments without a release.
        decision: The approval history of the latest deployment, if any.
        policy: The activation event of the active policy.
        baselines: The baseline policies that applied.
        under_way: The number and latest event of the change request being deployed.
        rights: The holders of each permission.
        administrators: Superusers, who have every permission except approving.
        odd: Messages about malformed events that were ignored.
    """

    environment: Environment
    at: datetime
    running: PastDeployment
    live: PastLiveState
    decision: ApprovalHistory | None
    policy: Event | None
    baselines: Sequence[PolicyReference]
    under_way: tuple[int, Event] | None
    rights: Sequence[PastPermission]
    administrators: Sequence[User] = field(default_factory=list)
    odd: Sequence[str] = ()

    @property
    def problems(self) -> list[str]:
        """Inconsistencies between the tables and the audit log. Normally empty."""
        approval_problems = self.decision.problems if self.decision else []
        more = len(self.odd) - MAX_MALFORMED_SHOWN
        rest = [f"{more} more malformed events were ignored."] if more > 0 else []
        return [*self.running.problems, *approval_problems, *self.odd[:MAX_MALFORMED_SHOWN], *rest]

    @property
    def in_progress_messages(self) -> list[str]:
        """A description of the deployment in progress, if any."""
        if self.under_way is None:
            return []
        number, since = self.under_way
        return [f"CR-{number}, since {_format_time(since.recorded_at)}."]

    @property
    def uncertain_messages(self) -> list[str]:
        """A description of each unsuccessful deployment that had left artifacts uncertain."""
        return [
            f"CR-{doubt.number} did not complete, and may have changed {', '.join(doubt.display_names)}."
            for doubt in self.running.state.doubts
        ]

    @property
    def policy_label(self) -> str:
        """The active policy, such as ``standard v3``, or empty if there was none."""
        return str(get_event_data(self.policy).get("policy", "")) if self.policy else ""

    @property
    def policy_digest(self) -> str:
        return str(get_event_data(self.policy).get("digest", "")) if self.policy else ""


def get_point_in_time_state(
    environment: Environment, at: datetime, reach: AuditScope
) -> PointInTimeState:
    """Return the environment's state at ``at``, in a constant number of queries.

    Raises:
        NotPermitted: The user cannot read the project's audit log.
        InvalidInput: The time is in the future or before the environment was created.
    """
    project = environment.project.slug
    if not reach.includes(project):
        raise NotPermitted(
            f"To view {environment} at a point in time, you need permission to read the audit log "
            f"of {project}. Ask a project administrator for a role that includes it."
        )
    history = EventHistory(project, at)
    _validate_time(environment, history)
    running = get_past_deployment(environment, history)
    decision = get_approval_history(running.newest, history) if running.newest else None
    state = PointInTimeState(
        environment,
        at,
        running,
        get_past_live_state(environment, running, history),
        decision,
        find_active_policy_event(environment, history),
        get_baselines_at(environment, history),
        find_deployment_in_progress(environment, history),
        get_past_permissions(environment, history),
        get_superusers_at(history),
        history.odd,
    )
    history.finish(reach)
    return state


def _validate_time(environment: Environment, history: EventHistory) -> None:
    at = history.at
    if at > timezone.now():
        raise InvalidInput.for_field(
            "time", f"{_format_time(at)} is in the future. Choose an earlier time."
        )
    entries = Event.objects.for_stream(environment.audit_stream)
    added = entries.values_list("recorded_at", flat=True).first()
    if added is not None and added <= at:
        return
    detail = f"was created on {_format_time(added)}" if added else "has no audit events"
    raise InvalidInput.for_field(
        "time",
        f"{environment.project.slug}/{environment.name} {detail}, so there is no data for "
        f"{_format_time(at)}. Choose a later time.",
    )


def _format_time(moment: datetime) -> str:
    return f"{moment:%Y-%m-%d %H:%M} UTC"
