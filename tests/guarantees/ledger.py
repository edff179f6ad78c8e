"""What happened in one environment, as the state machine recorded it from its own inputs.

The oracle reads only this. Nothing here imports or queries Gatehouse.
"""

from dataclasses import dataclass, field
from datetime import datetime, timedelta

Rules = tuple[tuple[str, int], ...]
"""Approval rules: a role, and the number of users with that role who must approve."""


@dataclass(frozen=True)
class Policy:
    name: str
    gates: frozenset[str]
    rules: Rules
    emergency_rules: Rules | None = None
    rollback_rules: Rules | None = None
    allows_standard_patches: bool = False
    requires_passkey: bool = False
    rules_for_new_builds: Rules = ()
    rules_for_waived_scans: Rules = ()
    has_immediate_rollback: bool = False
    """For the role On call. It also lets emergency changes skip prerequisites."""


@dataclass(frozen=True)
class Report:
    """The newest report that a gate reads; ``problems`` are failed tests or critical CVEs."""

    problems: frozenset[str]
    uploaded_by: str
    uploaded_at: datetime


@dataclass(eq=False)
class Build:
    """Content, identified by digest. Builds are numbered in the order they were made."""

    number: int
    author: str
    reports: dict[str, Report] = field(default_factory=dict)
    deleted_resources: frozenset[str] = frozenset()
    """According to its newest plan, which no gate reads."""


@dataclass(frozen=True)
class Decision:
    """Who approved, waived or overrode, and whom they were a delegate for at that time."""

    user: str
    delegated_roles: frozenset[tuple[str, str]]
    """Pairs of the absent user and the role."""


@dataclass(frozen=True)
class Approval(Decision):
    reviewed: tuple
    """Policies, target and reports at that time."""
    running: Build | None
    reauthentication: str = ""
    deleted_resources: frozenset[str] = frozenset()
    """Those that the approver could know of."""
    deploying: Build | None = None


@dataclass(frozen=True)
class Waiver(Decision):
    gate: str
    problems: frozenset[str] | None
    """None if there was no current report."""
    expires_at: datetime


@dataclass(frozen=True)
class Override(Decision):
    restrictions: frozenset[str]
    was_protected: bool


@dataclass
class Alert:
    artifact: str
    started_under: Build | None
    is_firing: bool = True


@dataclass
class Train:
    """A release train. ``stages`` has the numbers of its requests."""

    stages: list[list[int]]
    bake_time: timedelta
    is_held: bool = False
    starts_at: datetime | None = None
    skipped: frozenset[int] = frozenset()
    started: frozenset[int] = frozenset()
    """Kept when the train was canceled, and started by a user who may deploy."""


@dataclass
class Request:
    build: Build
    label: str
    kind: str
    requester: str
    release_creator: str
    alert: Alert | None = None
    is_auto_promoted: bool = False
    """Its requester is then the user who requested the build for staging."""
    not_before: datetime | None = None
    approvals: list[Approval] = field(default_factory=list)
    waivers: list[Waiver] = field(default_factory=list)
    overrides: list[Override] = field(default_factory=list)
    used_by_run: str | None = None
    run_cleared_at: datetime | None = None
    is_closed: bool = False
    deployed_at: datetime | None = None
    train: Train | None = None


@dataclass
class Period:
    """A freeze, a change window or a lock."""

    name: str
    kind: str
    starts_at: datetime
    ends_at: datetime
    is_company_wide: bool = False
    tiers: tuple[str, ...] = ()
    exempts: tuple[str, ...] = ()


@dataclass
class Delegation:
    absent: str
    delegate: str
    role: str
    ends_at: datetime


@dataclass
class Ledger:
    now: datetime
    roles: dict[str, set[str]]
    policy: Policy
    baseline: Policy | None = None
    """Applies to the production tier."""
    tier: str = "production"
    target: int = 0
    is_protected: bool = False
    auto_promotes: bool = True
    requests: dict[int, Request] = field(default_factory=dict)
    periods: list[Period] = field(default_factory=list)
    delegations: list[Delegation] = field(default_factory=list)
    quarantined: set[Build] = field(default_factory=set)
    rejected: set[Build] = field(default_factory=set)
    rolled_back: set[Build] = field(default_factory=set)
    registered: list[Build] = field(default_factory=list)
    """The build of each registered version, oldest first. A relabeled build is listed again."""
    deployed: list[Request] = field(default_factory=list)
    changes: list[int] = field(default_factory=list)
    """The positions in ``deployed`` of the changes that no rollback has undone."""
    in_progress: int | None = None
    is_pinned: bool = False

    @property
    def running(self) -> Build | None:
        return self.deployed[-1].build if self.deployed else None

    @property
    def deploying(self) -> Build | None:
        return self.requests[self.in_progress].build if self.in_progress else None

    @property
    def policies(self) -> list[Policy]:
        applies = self.baseline is not None and self.tier == "production"
        return [self.policy, self.baseline] if applies else [self.policy]

    @property
    def gates(self) -> frozenset[str]:
        return frozenset().union(*(policy.gates for policy in self.policies))

    def get_delegated_roles(self, user: str) -> frozenset[tuple[str, str]]:
        return frozenset(
            (delegation.absent, delegation.role)
            for delegation in self.delegations
            if delegation.delegate == user
            and self.now < delegation.ends_at
            and delegation.role in self.roles[delegation.absent]
        )

    def get_reviewed_inputs(self, build: Build) -> tuple:
        reports = {gate: report.problems for gate, report in build.reports.items()}
        read = tuple(reports.get(gate) for gate in sorted(self.gates))
        return (tuple(self.policies), self.target, self.tier, read)

    def get_known_deletions(self, build: Build) -> frozenset[str]:
        """Approvers see the newest plan among the undeployed versions that the change includes."""
        start = self.registered.index(self.running) + 1 if self.running else 0
        end = len(self.registered) - self.registered[::-1].index(build)
        plans = (row.deleted_resources for row in [build, *reversed(self.registered[start:end])])
        return next(filter(None, plans), frozenset())

    def record_success(self, request: Request) -> None:
        if request.kind == "rollback":
            self.is_pinned = True
            self._undo_changes_after(request.build)
        if not self.changes or self.deployed[self.changes[-1]].build is not request.build:
            self.changes.append(len(self.deployed))
        self.rolled_back.discard(request.build)
        self.rejected.discard(request.build)
        request.deployed_at = self.now
        self.deployed.append(request)

    def _undo_changes_after(self, build: Build) -> None:
        """Undoing a rollback says nothing against the older build that it had restored."""
        positions = {index for index, row in enumerate(self.deployed) if row.build is build}
        restored = max(positions.intersection(self.changes) or positions, default=-1)
        if self.changes and self.changes[-1] > restored:
            self.rolled_back.add(self.running)
        self.changes = [index for index in self.changes if index <= restored]
