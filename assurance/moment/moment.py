"""Assemble the complete state of an environment at a point in time."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from django.utils import timezone

from assurance.moment.baselines import baselines_at
from assurance.moment.decision import (
    Decision,
    PolicyReference,
    decision_about,
    policy_in_force,
    under_way,
)
from assurance.moment.history import History, data_of
from assurance.moment.rights import Right, administrators, rights_in
from assurance.moment.running import Running, what_ran
from audit.models import Event
from catalog.errors import InvalidInput, NotPermitted
from catalog.log_readers import Reach
from catalog.models import Environment, User

MOST_ODD: Final = 20
"""The maximum number of malformed events that are listed individually."""


@dataclass(frozen=True)
class Moment:
    """An environment at a point in time.

    Attributes:
        running: The deployed artifacts.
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
    running: Running
    decision: Decision | None
    policy: Event | None
    baselines: Sequence[PolicyReference]
    under_way: tuple[int, Event] | None
    rights: Sequence[Right]
    administrators: Sequence[User] = field(default_factory=list)
    odd: Sequence[str] = ()

    @property
    def problems(self) -> list[str]:
        """Inconsistencies between the tables and the audit log. Normally empty."""
        approval_problems = self.decision.problems if self.decision else []
        more = len(self.odd) - MOST_ODD
        rest = [f"{more} more malformed events were ignored."] if more > 0 else []
        return [*self.running.problems, *approval_problems, *self.odd[:MOST_ODD], *rest]

    @property
    def under_way_sentences(self) -> list[str]:
        """A description of the deployment in progress, if any."""
        if self.under_way is None:
            return []
        number, since = self.under_way
        return [f"CR-{number}, since {_said(since.recorded_at)}."]

    @property
    def policy_label(self) -> str:
        """The active policy, such as ``standard v3``, or empty if there was none."""
        return str(data_of(self.policy).get("policy", "")) if self.policy else ""

    @property
    def policy_digest(self) -> str:
        return str(data_of(self.policy).get("digest", "")) if self.policy else ""


def moment_of(environment: Environment, at: datetime, reach: Reach) -> Moment:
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
    history = History(project, at)
    _refuse_elsewhen(environment, history)
    running = what_ran(environment, history)
    decision = decision_about(running.newest, history) if running.newest else None
    state = Moment(
        environment,
        at,
        running,
        decision,
        policy_in_force(environment, history),
        baselines_at(environment, history),
        under_way(environment, history),
        rights_in(environment, history),
        administrators(history),
        history.odd,
    )
    history.finish(reach)
    return state


def _refuse_elsewhen(environment: Environment, history: History) -> None:
    at = history.at
    if at > timezone.now():
        raise InvalidInput.of("time", f"{_said(at)} is in the future. Choose an earlier time.")
    entries = Event.objects.of_stream(environment.audit_stream)
    added = entries.values_list("recorded_at", flat=True).first()
    if added is not None and added <= at:
        return
    detail = f"was created on {_said(added)}" if added else "has no audit events"
    raise InvalidInput.of(
        "time",
        f"{environment.project.slug}/{environment.name} {detail}, so there is no data for "
        f"{_said(at)}. Choose a later time.",
    )


def _said(moment: datetime) -> str:
    return f"{moment:%Y-%m-%d %H:%M} UTC"
