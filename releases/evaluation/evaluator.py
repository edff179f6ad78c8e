"""Evaluate a change request against its policy: gates, approval rules, quorum and blockers.

Read-only. ``releases.workflow.apply_evaluation`` applies the result.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property, partial
from typing import Any, Final

from django.db.models import QuerySet

from catalog.access.issuers import describe_unconfirmed_credentials, find_issuers
from catalog.artifacts.identity import prefetch_same_content
from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query
from models_registry.sync import identity
from releases.approvals.counting import count_decisions, get_current_decisions, load_decisions
from releases.approvals.duties.involvement import (
    ChangeInvolvement,
    find_involvement,
    limit_to_requesters,
)
from releases.approvals.eligibility import EligibleApprovers
from releases.approvals.statement import build_approval_statement, compute_statement_digest
from releases.blockers.start_check import DeploymentStartCheck, check_deployment_start
from releases.contents.authorship import ReleaseAuthors, match_authors
from releases.contents.change_history import ChangeHistory, find_change_history
from releases.contents.claims import get_new_versions
from releases.contents.deployed_versions import present_in
from releases.contents.hosted_models import find_ended_hosted_models
from releases.contents.version_changes import VersionChange, build_version_changes
from releases.evaluation.approval_free import (
    find_content_reasons,
    find_location_problems,
    select_approval_rules,
)
from releases.evaluation.code_review import evaluate_code_review
from releases.evaluation.content_reports import SubjectReports, load_content_reports
from releases.evaluation.failed_reports import FailedReport, find_failed_reports
from releases.evaluation.gate_finding import GateFinding
from releases.evaluation.gate_results import (
    evaluate_gates,
    evaluate_gates_in_past,
)
from releases.evaluation.imported_content import exempt_imported_content, find_import_blockers
from releases.evaluation.known_authors import resolve_unknown_authors
from releases.evaluation.model_inventory import apply_model_tiers, find_retirement_blockers
from releases.evaluation.prior_verification import inherit_prior_verification
from releases.evaluation.report_only_content import (
    describe_unapproved,
    exempt_report_only_content,
    restores_unapproved,
)
from releases.evaluation.self_service import (
    SELF_SERVICE_REASON,
    SelfService,
    find_self_service,
    require_independent_review,
)
from releases.evaluation.standard_changes import classify_standard_change
from releases.evaluation.target_dry_run import (
    DryRun,
    get_dry_run_blockers,
    get_target_dry_run,
    needs_diff,
)
from releases.evaluation.waivers import apply_waivers
from releases.history import check_rollback
from releases.history.model_additions import check_composed_release
from releases.history.rollbacks import find_restored_request
from releases.hooks import STATEMENT_TARGET, TARGET_OBSTACLES
from releases.models import (
    Approval,
    ChangeKind,
    ChangeRequest,
    PolicyVersion,
    Release,
    ReleaseItem,
)
from releases.policy.baselines.effective import get_effective_policy
from releases.policy.document import Policy
from releases.policy.quorum import (
    Quorum,
)
from releases.policy.review import ReviewProgress
from releases.policy.standard_change_result import StandardChangeResult
from releases.quarantine.lookup import (
    QuarantineMatch,
    find_release_quarantines,
    get_active_quarantines,
)

ASSIGN_ROLE_HINT: Final = (
    "Assign the required role to another user; users cannot approve their own changes."
)
_SAME_PERSON_HINT: Final = (
    "Or withdraw it, and let one person or CI register, release and request it."
)
_FIRST_RELEASE_HINT: Final = (
    "A first release includes the whole history. If the service already runs, register a new version with "
    "--since and the tag or commit that runs today."
)
MAX_EVALUATION_INTERVAL = timedelta(minutes=5)
"""An open request is evaluated at least this often, even if nothing marks it for evaluation."""


@dataclass(frozen=True)
class ChangeRequestEvaluation:
    """The result of one evaluation."""

    at: datetime
    policy_version: PolicyVersion | None
    policy: Policy | None
    gates: tuple[GateFinding, ...]
    code_review: dict[str, Any] | None
    authors: ReleaseAuthors
    history: ChangeHistory
    involvement: ChangeInvolvement
    contributors: Mapping[int, bool]
    """The involved accounts, without their delegates → whether they may approve under cross review."""
    approvers: EligibleApprovers | None
    review: ReviewProgress
    document: Mapping[str, Any]
    digest: str
    steps: tuple[VersionChange, ...]
    """The deployed and the requested version of each artifact."""
    approvals: tuple[Approval, ...]
    """Valid approvals and confirmations of this exact statement by users who are still eligible."""
    invalid_approvals: tuple[Approval, ...]
    """The other approvals that have not been voided yet."""
    obstacles: tuple[str, ...]
    """Messages for blockers other than gates."""
    bars: tuple[QuarantineMatch, ...]
    """Quarantines on the release's content, including removed ones."""
    dry_run: DryRun | None
    """The target's dry run, possibly pending; None if it is unsupported or not needed."""
    standard: StandardChangeResult | None
    """Whether this is a standard change; None if the policy defines none."""
    approval_reasons: tuple[str, ...]
    """Why the change has no approval-free path, whatever the policy allows."""
    location_problems: tuple[str, ...]
    """Those of the reasons that are about the content at a URI."""
    sources: tuple[Release, ...]
    """The source releases, if Gatehouse composed the release."""
    restored: ChangeRequest | None
    """The request that a rollback returns to."""
    self_service: tuple[SelfService, ...]
    """The blocks that involved people lifted themselves."""
    confirmation_ids: tuple[int, ...]
    """The missing confirmations of the credentials that were used for this change."""
    start: DeploymentStartCheck
    """Whether the deployment may start now, regardless of gates and approvals."""
    next_check_at: datetime

    @cached_property
    def content_reports(self) -> list[SubjectReports]:
        return load_content_reports(self.steps, self.sources)

    @cached_property
    def failed_reports(self) -> list[FailedReport]:
        """The failed reports about the content, whether or not a gate reads them."""
        return list(find_failed_reports(self.content_reports, self.gates))

    @property
    def blocking(self) -> list[str]:
        """One message for each blocker that prevents approval."""
        return [
            *(match.sentence for match in get_active_quarantines(self.bars)),
            *self.obstacles,
            *(finding.blocker for finding in self.gates if not finding.is_passing),
        ]

    @property
    def blocking_log_message(self) -> str:
        """The blockers as one text for the audit log, without user-entered text."""
        return " ".join(
            [
                *(f"{match.log_message}." for match in get_active_quarantines(self.bars)),
                *self.obstacles,
                *(
                    f"{finding.outcome.message} {finding.outcome.satisfied_by}".rstrip()
                    for finding in self.gates
                    if not finding.is_passing
                ),
            ]
        )

    @property
    def is_pending(self) -> bool:
        """Whether metrics, code reviews or the target's dry run must arrive before the request moves on."""
        awaits_dry_run = self.dry_run is not None and self.dry_run.is_awaited(self.blocking)
        return any(gate.is_pending for gate in self.gates) or awaits_dry_run

    @property
    def quorum(self) -> Quorum[int]:
        """The progress of the approval rules."""
        return self.review.quorum if self.policy else Quorum(met=False, rules=(), assignment={})

    @property
    def is_approved(self) -> bool:
        """Whether nothing blocks the request and every approval rule is met."""
        return not self.blocking and self.quorum.met

    def with_approval(self, approval: Approval) -> "ChangeRequestEvaluation":
        """Return a copy with one more approval or confirmation from an eligible user."""
        review = self.review.with_reviewers({approval.person_id})
        return replace(self, approvals=(*self.approvals, approval), review=review)

    def get_needed_approvers(self) -> list[int]:
        """Return the IDs of the users to ask for an approval or a confirmation."""
        return [] if self.blocking else sorted(self.review.get_needed_people())


def evaluate(
    change_request: ChangeRequest, *, at: datetime, items: list[ReleaseItem] | None = None
) -> ChangeRequestEvaluation:
    """Evaluate the change request against the active policy of its environment.

    The number of queries does not depend on the number of gates, items, users or reports.

    Args:
        items: the release's items with their versions and artifacts, if already loaded.
    """
    effective = get_effective_policy(change_request.environment)
    items = _get_items(change_request) if items is None else items
    versions = [item.artifact_version for item in items]
    present = present_in([change_request.environment_id], [row.artifact_id for row in versions])
    prefetch_same_content([*versions, *(deployed.version for deployed in present)])
    effective, tiers = apply_model_tiers(effective, versions)
    restored = find_restored_request(change_request, versions)
    unapproved = restored if restores_unapproved(change_request, restored) else None
    kind = _get_effective_kind(change_request, restored)
    policy = effective.policy.for_change_kind(kind) if effective.policy else None
    steps = build_version_changes(versions, present)
    history = find_change_history(change_request.environment_id, steps)
    authors = match_authors(history.credits)
    legacy_approvers = _get_legacy_approvers(change_request)
    gate_authors = authors if legacy_approvers is None else authors.as_legacy()
    involvement = find_involvement(
        change_request,
        versions,
        [*get_new_versions(steps), *history.versions],
        authors,
        legacy_approvers or set(),
        cross_review=bool(policy and policy.cross_review),
    )
    given, needs_two_people, code_review = load_decisions(change_request.pk), False, None
    target = STATEMENT_TARGET.load()(change_request.environment)
    target_blockers, supports_dry_run = _check_target(change_request, versions)
    dry_run = get_target_dry_run(change_request, target) if supports_dry_run else None
    gates: tuple[GateFinding, ...] = ()
    if policy:
        diff = (dry_run.diff if dry_run else {}) if needs_diff(change_request, target) else None
        findings = evaluate_gates(
            change_request,
            policy,
            items,
            gate_authors,
            at,
            involvement,
            diff=diff,
            restored=restored,
        )
        reviews, code_review, pull_authors = evaluate_code_review(
            change_request,
            policy,
            items,
            () if restored else steps,
            history=history,
            delegations=involvement.delegations,
            approved=change_request.statement if given else None,
            at=at,
        )
        involvement = involvement.with_uploaders(
            user_id for gate in findings for user_id in gate.uploaders
        ).with_pull_request_authors(pull_authors, cross_review=policy.cross_review)
        findings = exempt_imported_content(
            [*reviews, *findings], change_request, policy, steps, is_rollback=restored is not None
        )
        past = partial(evaluate_gates_in_past, change_request, policy, items)
        findings = apply_waivers(findings, change_request, involvement, at, past)
        findings, needs_two_people = resolve_unknown_authors(
            findings,
            policy,
            gate_authors,
            change_request.statement if given else None,
            is_rollback=restored is not None,
        )
        gates = tuple(
            exempt_report_only_content(findings, policy, unapproved)
            if unapproved
            else inherit_prior_verification(findings, policy, change_request, restored)
        )
    bars = find_release_quarantines(change_request.release, versions)
    all_rules, standard, self_service = policy.approvals if policy else (), None, []
    location_problems = tuple(find_location_problems(change_request, steps, restored))
    # Every reason why this change has no approval-free path, one sentence each.
    approval_reasons = [
        *find_content_reasons(change_request, effective, steps, restored, dry_run, gates, history),
        *location_problems,
        *([describe_unapproved(unapproved)] if unapproved else ()),
        *(["An author is unknown."] if needs_two_people and not all_rules else ()),
    ]
    if policy:
        self_service = find_self_service(
            change_request, policy, steps, gates, bars, authors, involvement
        )
        if people := [act.user.pk for act in self_service if act.needs_approver]:
            approval_reasons.append(SELF_SERVICE_REASON)
            involvement = involvement.including(
                people, "lifted a block on content that you worked on"
            )
        policy, standard = select_approval_rules(
            effective,
            policy,
            kind,
            lambda section: classify_standard_change(section, change_request, steps, gates),
            approval_reasons,
        )
        if needs_two_people or unapproved or (people and change_request.environment.protected):
            policy = require_independent_review(policy)
    is_plain_rollback = restored is not None and not approval_reasons
    excluded = (
        limit_to_requesters(involvement, change_request, versions)
        if is_plain_rollback
        else involvement
    )
    document = build_approval_statement(
        change_request,
        effective,
        [finding.statement_entry for finding in gates],
        steps,
        bars,
        standard.statement_entry if standard else None,
        target=target,
        diff=dry_run.statement_entry if dry_run else {},
        model_risk_tiers=tiers,
    )
    digest = compute_statement_digest(document)
    approvers, review, approvals = count_decisions(
        change_request.environment,
        policy,
        all_rules,
        excluded,
        get_current_decisions(given, digest, policy, at) if policy else [],
        at,
        needs_two_people=needs_two_people,
    )
    confirmations = _find_missing_confirmations(change_request, versions, gates)
    return ChangeRequestEvaluation(
        at=at,
        policy_version=effective.version,
        policy=policy,
        gates=gates,
        code_review=code_review,
        authors=authors,
        involvement=involvement,
        history=history,
        contributors={
            pk: pk in excluded.cross_reviewers
            for pk in (*excluded.direct, *(() if is_plain_rollback else authors.known))
        },
        review=review,
        approvers=approvers,
        document=document,
        digest=digest,
        steps=tuple(steps),
        approvals=tuple(approvals),
        invalid_approvals=tuple(approval for approval in given if approval not in approvals),
        obstacles=(
            *_find_policy_blockers(
                change_request, policy if effective.version else None, review, confirmations, steps
            ),
            *effective.find_unmet_requirements(change_request.environment),
            *identity.get_model_blockers(versions),
            *find_ended_hosted_models(versions, at),
            *(
                check_rollback(change_request, versions)
                if change_request.kind == ChangeKind.ROLLBACK
                else ()
            ),
            *(
                check_composed_release(change_request, items)
                or _find_unreviewed_downgrades(change_request, policy, steps)
            ),
            *find_retirement_blockers(change_request, steps, is_rollback=restored is not None),
            *find_import_blockers(change_request, policy),
            *target_blockers,
            *_find_unusable_values(change_request, target),
            *(get_dry_run_blockers(change_request, dry_run, target) if dry_run else ()),
        ),
        bars=tuple(bars),
        dry_run=dry_run,
        standard=standard,
        approval_reasons=tuple(approval_reasons),
        location_problems=location_problems,
        sources=tuple(change_request.release.sources),
        restored=restored,
        self_service=tuple(self_service),
        confirmation_ids=confirmations,
        start=check_deployment_start(change_request, at=at),
        next_check_at=_get_next_check_time(gates, at),
    )


def _get_effective_kind(change_request: ChangeRequest, restored: ChangeRequest | None) -> str:
    """A rollback whose content never ran here follows the ordinary rules."""
    is_new = change_request.kind == ChangeKind.ROLLBACK and restored is None
    return ChangeKind.PROMOTION if is_new else change_request.kind


def _get_legacy_approvers(change_request: ChangeRequest) -> set[int] | None:
    """Return the approvers of a legacy statement; None if the statement records the deployed versions.

    Fewer users counted as authors under the legacy rule. Approvals from that time stay valid; new
    ones follow the current rule.
    """
    statement = change_request.statement
    if statement is None or "running" in statement.document:
        return None
    return set(statement.approvals.filter(voided_at=None).values_list("person", flat=True))


def _find_policy_blockers(
    change_request: ChangeRequest,
    policy: Policy | None,
    review: ReviewProgress,
    confirmations: Sequence[int],
    steps: Sequence[VersionChange],
) -> list[str]:
    if policy is None:
        name = change_request.environment.name
        return [f"{name} has no active policy. Activate a published policy there."]
    possible = review.check_feasibility()
    if possible:
        return []
    unconfirmed = [describe_unconfirmed_credentials(confirmations)] if confirmations else []
    has_whole_history = any(not step.present and step.to.starting_commit for step in steps)
    hints = [
        ASSIGN_ROLE_HINT,
        _SAME_PERSON_HINT if len(review.confirmers) > 1 else "",
        _FIRST_RELEASE_HINT if has_whole_history else "",
    ]
    return [" ".join(filter(None, [possible.message, *hints])), *unconfirmed]


def _find_missing_confirmations(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion], gates: Sequence[GateFinding]
) -> tuple[int, ...]:
    reports = (report for gate in gates for report in gate.sources)
    rows = (
        change_request,
        change_request.release,
        *change_request.release.sources,
        *versions,
        *reports,
    )
    return tuple(sorted(find_issuers(pk for row in rows for pk in row.confirmation_ids)))


def _check_target(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> tuple[Sequence[str], bool]:
    """Return the known blockers of the deployment target, and whether it supports a dry run."""
    if change_request.imported:
        return (), True  # nothing is applied; the dry run compares the live state
    return TARGET_OBSTACLES.load()(versions, change_request.environment)


def _find_unusable_values(change_request: ChangeRequest, target: Mapping[str, Any]) -> list[str]:
    is_own = change_request.helm_values is not None and change_request.kind != ChangeKind.ROLLBACK
    if not is_own or target.get("takes_values"):
        return []
    name = change_request.environment.name
    return [
        f"The deployment target of {name} does not use Helm values. Submit the request without them."
    ]


def _find_unreviewed_downgrades(
    change_request: ChangeRequest, policy: Policy | None, steps: Sequence[VersionChange]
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


def _get_items(change_request: ChangeRequest) -> list[ReleaseItem]:
    items = _load_items(change_request.release_id)
    for item in items:
        item.release = change_request.release
    return items


@compiled_query("artifact_version", "artifact_version__artifact")
def _load_items(release_id: int) -> QuerySet[ReleaseItem]:
    return ReleaseItem.objects.filter(release=release_id).order_by("id")


def _get_next_check_time(gates: Sequence[GateFinding], at: datetime) -> datetime:
    ends = [finding.expires_at for finding in gates if finding.expires_at]
    return min([at + MAX_EVALUATION_INTERVAL, *(end for end in ends if end > at)])
