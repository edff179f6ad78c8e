"""Replay past change requests against a proposed baseline. Read-only."""

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from django.utils import timezone

from catalog.models import Environment, User
from releases.approvals.blocking_authors import get_baseline_warnings
from releases.models import BaselinePolicy, ChangeRequest
from releases.policy.baselines.effective import get_effective_policies
from releases.simulation.policy_replay import (
    REPLAY_WINDOW,
    PolicyReplayResult,
    replay_effective_policy,
)

MAX_ENVIRONMENTS: Final = 200
MAX_REQUESTS: Final = 5000
"""No further environment is started once this many change requests have been replayed."""


class EnvironmentReplay(NamedTuple):
    """The replay of one environment."""

    environment: Environment
    replay: PolicyReplayResult


@dataclass
class BaselineReplay:
    """The effect of a baseline on the environments that one user can see.

    Attributes:
        in_scope: how many visible environments the baseline would apply to.
        hidden: how many more it would apply to in projects that the user cannot see.
        skipped: how many visible environments with change requests were left out because of the limits.
        results: one per replayed environment.
        warnings: where one person's commit would block a change.
    """

    in_scope: int
    hidden: int
    skipped: int = 0
    results: list[EnvironmentReplay] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    @property
    def total(self) -> int:
        """The number of change requests that were replayed."""
        return sum(result.total for _, result in self.results)

    @property
    def blocked(self) -> int:
        """The number of requests that passed their gates and would have been blocked."""
        return sum(len(result.blocked) for _, result in self.results)


def replay_baseline(proposed: BaselinePolicy, *, by: User) -> BaselineReplay:
    """Replay each environment against its current policies with this baseline added or replaced."""
    selected = proposed.selector.environments().in_use()
    visible = selected.visible_to(by)
    in_scope = visible.count()
    report = BaselineReplay(in_scope, hidden=selected.count() - in_scope)
    report.warnings = get_baseline_warnings(proposed, by)
    recent = ChangeRequest.objects.filter(requested_at__gte=timezone.now() - REPLAY_WINDOW)
    used = visible.filter(pk__in=recent.values("environment"))
    environments = list(used.select_related("project")[:MAX_ENVIRONMENTS])
    policies = get_effective_policies(environments)
    for environment in environments:
        if report.total >= MAX_REQUESTS:
            break
        effective = policies[environment.pk].with_baseline(proposed)
        report.results.append(
            EnvironmentReplay(environment, replay_effective_policy(effective, environment))
        )
    report.skipped = used.count() - len(report.results)
    return report
