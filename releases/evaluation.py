"""What the policy says about a change request now: gates, rules, quorum, and what stands in the way.

Reading only. ``releases.settling`` draws the consequences.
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

GIVE_A_ROLE: Final = "Give somebody else a role that the rule names: nobody signs their own change."
LOOK_AGAIN = timedelta(minutes=5)
"""However quiet it is: an open request is evaluated at least this often, so that nothing goes unseen."""


@dataclass(frozen=True)
class Evaluation:
    """Everything that one evaluation found."""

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
    """From what, to what, artifact by artifact."""
    approvals: tuple[Approval, ...]
    """Standing approvals of this very statement by people who may still sign."""
    obstacles: tuple[str, ...]
    """Sentences about what is wrong besides the gates."""
    bars: tuple[BarOn, ...]
    """On what is in the release, also those that were lifted."""
    dry_run: DryRun | None
    """What the target said, or that it is still to be asked; None when it cannot be, or need not."""
    standard: StandardResult | None
    """Whether it approves itself, where the policy has such changes."""
    start: MayBegin
    """Whether it may begin at this moment, apart from gates and signatures."""
    look_again_at: datetime

    @property
    def blocking(self) -> list[str]:
        """Return one sentence per thing that stands in the way of asking people."""
        return [*(each.sentence for each in standing(self.bars)), *self._otherwise_blocking]

    @property
    def why_blocked(self) -> str:
        """The same in one text for the log, without what somebody typed."""
        return " ".join(
            [*(f"{each.plain}." for each in standing(self.bars)), *self._otherwise_blocking]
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
        """Whether the target is to be asked before people are."""
        return self.dry_run is not None and self.dry_run.result == DryRunResult.WAITING

    @cached_property
    def quorum(self) -> Quorum[int]:
        """Return how far the approvals go."""
        signed = {approval.person_id for approval in self.approvals}
        if self.policy is None or self.approvers is None:
            return Quorum(met=False, rules=(), assignment={})
        return solve(self.approvers.quorum_rules(self.policy.approvals), signed)

    @property
    def may_go(self) -> bool:
        """Whether nothing blocks and every rule is met."""
        return not self.blocking and self.quorum.met

    def signed_with(self, approval: Approval) -> "Evaluation":
        """Return the same with one more signature, of somebody who may sign."""
        return replace(self, approvals=(*self.approvals, approval))

    def could_help(self) -> list[int]:
        """Return the accounts whose signature would bring the quorum nearer."""
        if self.policy is None or self.approvers is None or self.blocking:
            return []
        signed = {approval.person_id for approval in self.approvals}
        return sorted(who_could_help(self.approvers.quorum_rules(self.policy.approvals), signed))


def evaluate(
    change_request: ChangeRequest, *, at: datetime, items: list[ReleaseItem] | None = None
) -> Evaluation:
    """Evaluate the change request against the policy now in force in its environment.

    The queries are constant in number: they do not grow with gates, items, people or evidence.

    Args:
        items: what is in the release, with their versions and artifacts, where somebody has read it before.
    """
    effective = effective_policy(change_request.environment)
    version = effective.version
    policy = effective.policy.of_kind(change_request.kind) if effective.policy else None
    if items is None:
        found = change_request.release.items.select_related("artifact_version__artifact")
        items = list(found.order_by("id"))
    versions = [item.artifact_version for item in items]
    steps = steps_of(
        versions,
        present_in([change_request.environment_id], [each.artifact_id for each in versions]),
    )
    authors = authors_of(versions, brought_along(steps))
    signed_before = _signed_before(change_request)
    for_gates = authors if signed_before is None else authors.as_before()
    involvement = find_involvement(change_request, versions, authors, signed_before or set())
    gates: tuple[GateFinding, ...] = ()
    if policy:
        asked = findings_of(change_request, policy, items, for_gates, at, involvement)
        involvement = involvement.with_uploaders(who for gate in asked for who in gate.uploaders)
        past = partial(past_findings, change_request, policy, items)
        gates = tuple(with_waivers(asked, change_request, involvement, at, past))
    all_rules = policy.approvals if policy else ()
    standard = None
    if policy:
        policy, standard = effective.apply_standard_changes(
            policy,
            change_request.kind,
            lambda section: judge_standard(section, change_request, steps, gates),
        )
    bars = bars_on(change_request.release, versions)
    stated = [finding.as_input for finding in gates]
    document = statement_of(
        change_request, effective, stated, steps, bars, standard.stated if standard else None
    )
    digest = digest_of_statement(document)
    approvers, approvals = None, []
    if policy:
        given = _unexpired_approvals(change_request, digest, policy, at)
        rules = policy.approvals or all_rules
        approvers = approvers_of(change_request.environment, rules, involvement, given, at)
        eligible = {person for rule in policy.approvals for person in approvers.eligible(rule.name)}
        approvals = [approval for approval in given if approval.person_id in eligible]
    known, can_be_tried = _of_target(change_request, versions)
    dry_run = dry_run_of(change_request, document["target"]) if can_be_tried else None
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
            *known,
            *(obstacles_of(change_request, dry_run) if dry_run else ()),
        ),
        bars=tuple(bars),
        dry_run=dry_run,
        standard=standard,
        start=may_begin(change_request, at=at),
        look_again_at=_look_again_at(gates, at),
    )


def _signed_before(change_request: ChangeRequest) -> set[int] | None:
    """Return who signed a statement of old; None if the present one says what runs there.

    Fewer people were taken for authors then. What stands from that time goes on standing, and whoever
    signs now is asked by the rules of today.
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
        return [f"No policy is in force in {name}. Activate a published policy there."]
    possible = could_ever_be_met(approvers.quorum_rules(policy.approvals))
    if possible:
        return []
    return [f"{possible.sentence} {GIVE_A_ROLE}"]


def _of_target(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> tuple[Sequence[str], bool]:
    """Return what the target is known not to take, and whether it can be asked about the rest."""
    look: Callable[[Sequence[ArtifactVersion], Environment], tuple[Sequence[str], bool]]
    look = import_string(settings.TARGET_OBSTACLES)
    return look(versions, change_request.environment)


def _seen_by_nobody(
    change_request: ChangeRequest, policy: Policy | None, steps: Sequence[Step]
) -> list[str]:
    """Return what arrived since it was asked for, and would be undone where nobody signs who could see it."""
    if policy is None or policy.approvals:
        return []
    return [
        f"{each.version} was put on {change_request.environment.name} after this was asked for, and "
        f"{step.to}, which is older, would take its place. If that is meant, withdraw this and ask again."
        for step in steps
        for each in step.undone
        if each.since is not None and each.since > change_request.requested_at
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
