"""The rules that depend on an environment's tier or name, or on its project's risk tier."""

from collections.abc import Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace

from django.db.models import Q
from django.utils import timezone

from catalog.models import Environment, Project, User
from catalog.permissions import GlobalPermission, Permission
from catalog.protection.rules import ScopedRule
from models_registry.inventory.models import InventoryModel
from releases.calendar.environment_calendar import load_environment_calendar
from releases.gates.references import get_referenced_fields
from releases.models import LiftedBlock, Period, PeriodKind
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.baselines.scope import get_applicable_baselines
from releases.policy.document import Policy
from releases.protection.lifted_blocks import (
    build_model_block,
    find_unreviewed_environments,
    record_lifted_block,
)


def find_rules(environment: Environment) -> list[ScopedRule]:
    """Return the rules that apply to the saved environment."""
    rules = (*_calendar_rules(environment), *_policy_rules(environment))
    return [replace(rule, is_enforced=not environment.report_only) for rule in rules]


def filter_by_code_review(environments: Sequence[Environment]) -> list[Environment]:
    """Return the environments with a code review gate."""
    policies = get_effective_policies(environments)
    return [
        row
        for row in environments
        if (policy := policies[row.pk].policy) and policy.reads_code_reviews
    ]


def filter_by_approver_group(
    environments: Sequence[Environment], *, role: str = "", team: str = ""
) -> list[Environment]:
    """Return the environments whose policy lets the role or the team approve, or roll back alone."""
    policies = get_effective_policies(environments)
    return [
        environment
        for environment in environments
        if any(_names_group(row, role, team) for row in policies[environment.pk].layers.values())
    ]


def _names_group(policy: Policy, role: str, team: str) -> bool:
    if policy.immediate_rollback and role in policy.immediate_rollback.roles:
        return True
    return any(role in rule.roles or team in rule.teams for rule in policy.all_approval_rules)


def needs_validator_review(model: InventoryModel, *, by: User) -> bool:
    """Return whether the user is involved in a change of the model that no approver would see."""
    return bool(find_unreviewed_environments(_build_validator_block(model), by=by))


def record_validator_change(model: InventoryModel, *, by: User) -> None:
    record_lifted_block(_build_validator_block(model), by=by)


def _build_validator_block(model: InventoryModel) -> LiftedBlock:
    return build_model_block(model, f"replaced the validator of {model}")


def find_prerequisite_rules(
    environment: Environment, names: AbstractSet[str]
) -> Iterator[ScopedRule]:
    """Yield the rules that require releases for the environment to be verified under one of the names."""
    for rule, policy in _policies(environment):
        if not names.isdisjoint(policy.requires.verified_in):
            yield replace(rule, title=f"the promotion order of {environment} in {rule.title}")


def _calendar_rules(environment: Environment) -> Iterator[ScopedRule]:
    """Include future freezes, and past windows, which keep an environment closed."""
    periods = list(
        Period.objects.active().filter(
            Q(kind=PeriodKind.WINDOW) | Q(over_at=None) | Q(over_at__gt=timezone.now()),
            Q(project_ids=[]) | Q(project_ids__contains=[environment.project_id]),
            Q(tiers=[]) | Q(tiers__contains=[environment.tier]),
            Q(environment_names=[]) | Q(environment_names__overlap=environment.names),
        )
    )
    scopes = load_environment_calendar(environment, at=timezone.now()).window_scopes.values()
    alternatives = {
        window.pk: frozenset(other.pk for other in scope) for scope in scopes for window in scope
    }
    for period in periods:
        yield ScopedRule(
            # Gaining an alternative window widens a window just as losing it does.
            key=("period", period.pk, alternatives.get(period.pk)),
            title=f"the {period}",
            permission=(
                Permission.MANAGE_CALENDAR
                if period.project_ids
                else GlobalPermission.MANAGE_GLOBAL_CALENDAR
            ),
            held_on=list(Project.objects.filter(pk__in=period.project_ids)),
        )


def _policies(environment: Environment) -> Iterator[tuple[ScopedRule, Policy]]:
    """Yield the environment's own policy and each baseline, as a rule and as a parsed document."""
    active = environment.policy_activations.filter(ended_at=None)
    if activation := active.select_related("policy_version__policy").first():
        version = activation.policy_version
        rule = ScopedRule(
            key=("policy", version.pk),
            title=f"the policy {version}",
            permission=Permission.ACTIVATE_POLICY,
            held_on=[environment],
        )
        yield rule, Policy.from_document(version.document)
    for baseline in get_applicable_baselines(environment):
        rule = ScopedRule(
            key=("baseline", baseline.pk),
            title=f"the baseline policy {baseline}",
            permission=GlobalPermission.EDIT_POLICIES,
            is_baseline=True,
            requires_protection=baseline.require_protection,
        )
        yield rule, Policy.from_document(baseline.policy_version.document)


def _policy_rules(environment: Environment) -> Iterator[ScopedRule]:
    """Yield each policy, and each of its conditions that depends on an editable input."""
    for rule, policy in _policies(environment):
        yield replace(rule, reads_model_tiers=policy.reads_model_tiers)
        for gate in policy.gates:
            if inputs := _gate_inputs(gate.expression, environment):
                title = f"the gate {gate.name} of {rule.title}"
                yield replace(rule, key=(rule.key, gate.name, inputs), title=title)
        exempt = policy.standard.risk_tiers if policy.standard else ()
        if exempt and environment.project.risk_tier not in exempt:
            title = f"the risk tier limit on standard changes in {rule.title}"
            yield replace(rule, key=(rule.key, "standard"), title=title)


def _gate_inputs(expression: str, environment: Environment) -> tuple[str, ...]:
    """Return the values of the environment that the expression can read."""
    read = get_referenced_fields(expression, "environment")
    return tuple(
        getattr(environment, name) for name in ("name", "tier") if read is None or name in read
    )
