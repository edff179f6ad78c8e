"""Activate a policy version as a baseline, or change the policy's active baseline."""

from collections.abc import Collection, Sequence

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, Project, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.required_protection import apply_required_protection
from catalog.protection.review import require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.errors import InvalidPolicy
from releases.models import BaselinePolicy, Policy, PolicyVersion
from releases.policy.baselines.effective import (
    EffectivePolicy,
    get_effective_policies,
    parse_baseline,
)
from releases.policy.baselines.proposal import build_baseline_proposal, describe_baseline_state
from releases.protection.policy_strictness import is_at_least_as_strict


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("activate_baseline")
def activate_baseline(
    policy_version: PolicyVersion,
    *,
    tiers: Collection[str] | None = None,
    risk_tiers: Collection[str] | None = None,
    projects: Sequence[Project] | None = None,
    require_protection: bool | None = None,
    only_matching_rules: bool | None = None,
    by: User,
) -> BaselinePolicy:
    """Apply the version to every environment in scope, and re-evaluate their open change requests.

    A policy has at most one active baseline. None keeps its current value; an empty list selects everything.

    Raises:
        NotPermitted: ``by`` may not edit policies.
        InvalidInput: the scope is invalid.
        InvalidPolicy: the version is a draft or cannot be a baseline.
        ApprovalRequired: the change could weaken the active baseline or a protected environment.
    """
    Policy.objects.select_for_update(no_key=True).get(pk=policy_version.policy_id)
    require_global_permission(GlobalPermission.EDIT_POLICIES, by)
    if policy_version.state != PolicyVersion.State.PUBLISHED:
        raise InvalidPolicy.for_field("version", f"{policy_version} is a draft. Publish it first.")
    proposal = build_baseline_proposal(
        policy_version,
        tiers=tiers,
        risk_tiers=risk_tiers,
        projects=projects,
        require_protection=require_protection,
        only_matching_rules=only_matching_rules,
        by=by,
    )
    current, baseline = proposal.current, proposal.proposed
    affected = baseline.selector.environments()
    if current and describe_baseline_state(current) == describe_baseline_state(baseline):
        return current
    _review_if_weaker(current, baseline)
    if current is not None:
        BaselinePolicy.objects.filter(pk=current.pk).update(ended_at=timezone.now())
        affected |= current.selector.environments()
    baseline.save(force_insert=True)
    if baseline.require_protection:
        apply_required_protection(baseline.selector.environments().filter(protected=False), by=by)
    mark_for_evaluation(Q(environment__in=affected))
    record(
        ReleaseEvent.BASELINE_ACTIVATED,
        subject=policy_version,
        by=by,
        policy=str(policy_version),
        digest=policy_version.digest,
        before=str(current) if current else None,
        scope=baseline.selector.describe(),
        tiers=baseline.tiers,
        risk_tiers=baseline.risk_tiers,
        project_ids=baseline.project_ids,
        require_protection=baseline.require_protection,
        only_matching_rules=baseline.only_matching_rules,
    )
    return baseline


def _review_if_weaker(current: BaselinePolicy | None, new: BaselinePolicy) -> None:
    weakened = _find_weakened_environments(new)
    if current is not None:
        keeps_rules = _keeps_rules(new, current)
        if keeps_rules and new.selector.includes(current.selector) and not weakened:
            return
        covered = current.selector.environments().in_use()
        weakened += covered.exclude(pk__in=new.selector.environments()) if keeps_rules else covered
    elif not weakened:
        return
    require_second_approver(
        summary=f"{'Change' if current else 'Activate'} the baseline policy {new.policy_version.policy.name}",
        before=describe_baseline_state(current) if current else {},
        after=describe_baseline_state(new),
        permission=GlobalPermission.EDIT_POLICIES,
        environments=weakened,
    )


def _keeps_rules(new: BaselinePolicy, current: BaselinePolicy) -> bool:
    if current.require_protection and not new.require_protection:
        return False
    if new.only_matching_rules and not current.only_matching_rules:
        return False
    return is_at_least_as_strict(_as_only_policy(new), _as_only_policy(current))


def _as_only_policy(baseline: BaselinePolicy) -> EffectivePolicy:
    document = baseline.policy_version.document
    return EffectivePolicy(parse_baseline(document, is_limited=baseline.only_matching_rules), {})


def _find_weakened_environments(baseline: BaselinePolicy) -> list[Environment]:
    """Even a stricter baseline can weaken one: its rules merge with others, and it replaces defaults."""
    protected = list(baseline.selector.environments().protected().select_related("project"))
    policies = get_effective_policies(protected)
    return [
        environment
        for environment in protected
        if not is_at_least_as_strict(
            policies[environment.pk].with_baseline(baseline), policies[environment.pk]
        )
    ]
