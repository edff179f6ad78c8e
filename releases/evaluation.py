"""Evaluate a change request against its policy: gates, approval rules, quorum and blockers.

Read-only. ``releases.settling`` applies the result.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property, partial
from typing import Any, Final

from django.conf import settings
from django.utils.module_loading import import_string

from catalog.models import ArtifactVersion, Environment
from models_registry import identity
from releases.authorship import Authors, authors_of, brought_along
from releases.bars import BarOn, bars_on, standing
from releases.baselines.effective import effective_policy
from releases.dry_run import DryRun, DryRunResult, dry_run_of, obstacles_of
from releases.duties.involvement import Involvement, find_involvement
from releases.eligibility import Approvers, approvers_of
from releases.findings import GateFinding, findings_of, past_findings
from releases.history import check_rollback
from releases.may_begin import MayBegin, may_begin
from releases.models import (
    Approval,
    ApprovalDecision,
    ChangeKind,
    ChangeRequest,
    PolicyVersion,
    ReleaseItem,
)
from releases.policy_document import Policy
from releases.present import present_in
from releases.quorum import Quorum, could_ever_be_met, solve, who_could_help
from releases.standard_changes import StandardResult, judge_standard
from releases.statement import digest_of_statement, statement_of
from releases.step import Step, steps_of
from releases.waiving import with_waivers

GIVE_A_ROLE: Final = (
    "Assign the required role to another user; users cannot approve their own changes."
)
LOOK_AGAIN = timedelta(minutes=5)
"""An open request is evaluated at least this often, even if nothing marks it for evaluation."""


@dataclass(frozen=True)
class Evaluation:
    """The result of one evaluation."""

    at: datetime
    policy_version: PolicyVersion | None
    policy: Policy | None
    gates: tuple[GateFinding, ...]
    authors: Authors
    involvement: Involvement
    approvers: Approvers | None
    document: Mapping[str, Any]
    digest: str
    steps: tuple[Step, ...]
    """The deployed and the requested version of each artifact."""
    approvals: tuple[Approval, ...]
    """Valid approvals of this exact statement by users who are still eligible."""
    obstacles: tuple[str, ...]
    """Messages for blockers other than gates."""
    bars: tuple[BarOn, ...]
    """Quarantines on the release's content, including removed ones."""
    dry_run: DryRun | None
    """The target's dry run, possibly pending; None if it is unsupported or not needed."""
    standard: StandardResult | None
    """Whether this is a standard change; None if the policy defines none."""
    start: MayBegin
    """Whether the deployment may start now, regardless of gates and approvals."""
    look_again_at: datetime

    @property
    def blocking(self) -> list[str]:
        """One message for each blocker that prevents approval."""
        return [*(match.sentence for match in standing(self.bars)), *self._otherwise_blocking]

    @property
    def why_blocked(self) -> str:
        """The blockers as one text for the audit log, without user-entered text."""
        return " ".join(
            [*(f"{match.plain}." for match in standing(self.bars)), *self._otherwise_blocking]
        )

    @property
    def _otherwise_blocking(self) -> list[str]:
        gates = [
            " ".join(filter(None, (finding.outcome.sentence, finding.outcome.satisfied_by)))
            for finding in self.gates
            if not finding.lets_through
        ]
        return [*self.obstacles, *gates]

    @property
    def waits_for_target(self) -> bool:
        """Whether the target's dry run must finish before approvals are requested."""
        return self.dry_run is not None and self.dry_run.result == DryRunResult.WAITING

    @cached_property
    def quorum(self) -> Quorum[int]:
        """The progress of the approval rules."""
        approver_ids = {approval.person_id for approval in self.approvals}
        if self.policy is None or self.approvers is None:
            return Quorum(met=False, rules=(), assignment={})
        return solve(self.approvers.quorum_rules(self.policy.approvals), approver_ids)

    @property
    def may_go(self) -> bool:
        """Whether nothing blocks the request and every approval rule is met."""
        return not self.blocking and self.quorum.met

    def signed_with(self, approval: Approval) -> "Evaluation":
        """Return a copy with one more approval from an eligible user."""
        return replace(self, approvals=(*self.approvals, approval))

    def could_help(self) -> list[int]:
        """Return the IDs of the users whose approval would count toward the quorum."""
        if self.policy is None or self.approvers is None or self.blocking:
            return []
        approver_ids = {approval.person_id for approval in self.approvals}
        return sorted(
            who_could_help(self.approvers.quorum_rules(self.policy.approvals), approver_ids)
        )


def evaluate(
    change_request: ChangeRequest, *, at: datetime, items: list[ReleaseItem] | None = None
) -> Evaluation:
    """Evaluate the change request against the active policy of its environment.

    The number of queries does not depend on the number of gates, items, users or reports.

    Args:
        items: the release's items with their versions and artifacts, if already loaded.
    """
    effective = effective_policy(change_request.environment)
    version = effective.version
    policy = effective.policy.of_kind(change_request.kind) if effective.policy else None
    if items is None:
        queryset = change_request.release.items.select_related("artifact_version__artifact")
        items = list(queryset.order_by("id"))
    versions = [item.artifact_version for item in items]
    steps = steps_of(
        versions,
        present_in([change_request.environment_id], [version.artifact_id for version in versions]),
    )
    authors = authors_of(versions, brought_along(steps))
    legacy_approvers = _signed_before(change_request)
    gate_authors = authors if legacy_approvers is None else authors.as_before()
    involvement = find_involvement(change_request, versions, authors, legacy_approvers or set())
    gates: tuple[GateFinding, ...] = ()
    if policy:
        findings = findings_of(change_request, policy, items, gate_authors, at, involvement)
        involvement = involvement.with_uploaders(
            user_id for gate in findings for user_id in gate.uploaders
        )
        past = partial(past_findings, change_request, policy, items)
        gates = tuple(with_waivers(findings, change_request, involvement, at, past))
    all_rules = policy.approvals if policy else ()
    standard = None
    if policy:
        policy, standard = effective.apply_standard_changes(
            policy,
            change_request.kind,
            lambda section: judge_standard(section, change_request, steps, gates),
        )
    bars = bars_on(change_request.release, versions)
    gate_inputs = [finding.as_input for finding in gates]
    document = statement_of(
        change_request, effective, gate_inputs, steps, bars, standard.stated if standard else None
    )
    digest = digest_of_statement(document)
    approvers, approvals = None, []
    if policy:
        unexpired = _unexpired_approvals(change_request, digest, policy, at)
        rules = policy.approvals or all_rules
        approvers = approvers_of(change_request.environment, rules, involvement, unexpired, at)
        eligible = {person for rule in policy.approvals for person in approvers.eligible(rule.name)}
        approvals = [approval for approval in unexpired if approval.person_id in eligible]
    target_blockers, supports_dry_run = _of_target(change_request, versions)
    dry_run = dry_run_of(change_request, document["target"]) if supports_dry_run else None
    return Evaluation(
        at=at,
        policy_version=version,
        policy=policy,
        gates=gates,
        authors=authors,
        involvement=involvement,
        approvers=approvers,
        document=document,
        digest=digest,
        steps=tuple(steps),
        approvals=tuple(approvals),
        obstacles=(
            *_obstacles(change_request, policy if version else None, approvers),
            *effective.obstacles(change_request.environment),
            *identity.obstacles_of(versions),
            *(
                check_rollback(change_request.release, versions, change_request.environment)
                if change_request.kind == ChangeKind.ROLLBACK
                else ()
            ),
            *_seen_by_nobody(change_request, policy, steps),
            *target_blockers,
            *(obstacles_of(change_request, dry_run) if dry_run else ()),
        ),
        bars=tuple(bars),
        dry_run=dry_run,
        standard=standard,
        start=may_begin(change_request, at=at),
        look_again_at=_look_again_at(gates, at),
    )


def _signed_before(change_request: ChangeRequest) -> set[int] | None:
    """Return the approvers of a legacy statement; None if the statement records the deployed versions.

    Fewer users counted as authors under the legacy rule. Approvals from that time stay valid; new
    ones follow the current rule.
    """
    statement = change_request.statement
    if statement is None or "running" in statement.document:
        return None
    return set(statement.approvals.filter(voided_at=None).values_list("person", flat=True))


def _obstacles(
    change_request: ChangeRequest, policy: Policy | None, approvers: Approvers | None
) -> list[str]:
    if policy is None or approvers is None:
        name = change_request.environment.name
        return [f"{name} has no active policy. Activate a published policy there."]
    possible = could_ever_be_met(approvers.quorum_rules(policy.approvals))
    if possible:
        return []
    return [f"{possible.sentence} {GIVE_A_ROLE}"]


def _of_target(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> tuple[Sequence[str], bool]:
    """Return the known blockers of the deployment target, and whether it supports a dry run."""
    check: Callable[[Sequence[ArtifactVersion], Environment], tuple[Sequence[str], bool]]
    check = import_string(settings.TARGET_OBSTACLES)
    return check(versions, change_request.environment)


def _seen_by_nobody(
    change_request: ChangeRequest, policy: Policy | None, steps: Sequence[Step]
) -> list[str]:
    """Block a request that needs no approval if it would revert a version deployed after its submission."""
    if policy is None or policy.approvals:
        return []
    return [
        (
            f"{deployed.version} was deployed to {change_request.environment.name} after this "
            f"request was submitted, and the older {step.to} would replace it. If that is "
            "intended, withdraw this request and submit it again."
        )
        for step in steps
        for deployed in step.undone
        if deployed.since is not None and deployed.since > change_request.requested_at
    ]


def _unexpired_approvals(
    change_request: ChangeRequest, digest: str, policy: Policy, at: datetime
) -> list[Approval]:
    oldest = at - timedelta(hours=policy.approval_ttl_hours) if policy.approval_ttl_hours else None
    approvals = change_request.approvals.filter(
        voided_at=None, decision=ApprovalDecision.APPROVED, statement__digest=digest
    ).select_related("person")
    return [approval for approval in approvals if oldest is None or approval.given_at > oldest]


def _look_again_at(gates: Sequence[GateFinding], at: datetime) -> datetime:
    ends = [finding.runs_out_at for finding in gates if finding.runs_out_at]
    return min([at + LOOK_AGAIN, *(end for end in ends if end > at)])
