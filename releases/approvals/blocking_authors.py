"""Warn at activation about names that match nothing, and about rules without enough approvers."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from catalog.models import Environment, Project, User
from common.text_lists import join_first
from releases.approvals.eligibility import EligibleApprovers, find_rule_members
from releases.models import BaselinePolicy, ChangeKind, PolicyVersion
from releases.policy.baselines.effective import get_effective_policies, get_effective_policy
from releases.policy.document import ApprovalRule, Policy
from releases.policy.document.rule_groups import group_rules_by_condition
from releases.policy_names.checks import check_names
from releases.policy_names.recent_builds import RecentBuilds

MAX_ENVIRONMENTS: Final = 200
MAX_WARNINGS: Final = 10


def get_policy_warnings(environment: Environment, version: PolicyVersion) -> list[str]:
    """Return the warnings for the environment with this version as its own policy."""
    effective = replace(
        get_effective_policy(environment), own=Policy.from_document(version.document)
    )
    names = check_names(version.document, RecentBuilds.for_project(environment.project_id))
    return [*describe_blocking_authors(effective.policy, environment), *names.warnings]


def get_baseline_warnings(baseline: BaselinePolicy, user: User) -> list[str]:
    """Return the warnings for the environments in scope that have a policy and that the user can see."""
    visible = baseline.selector.environments().in_use().visible_to(user)
    environments = list(visible.select_related("project")[:MAX_ENVIRONMENTS])
    policies = get_effective_policies(environments)
    warnings = []
    for environment in environments:
        effective = policies[environment.pk].with_baseline(baseline)
        if effective.own:
            warnings += describe_blocking_authors(effective.policy, environment)
    if more := len(warnings[MAX_WARNINGS:]):
        warnings[MAX_WARNINGS:] = [f"Other environments with such a problem: {more}."]
    builds = RecentBuilds(Project.objects.filter(pk__in={row.project_id for row in environments}))
    return warnings + check_names(baseline.policy_version.document, builds).warnings


def describe_blocking_authors(policy: Policy | None, environment: Environment) -> list[str]:
    """Return a warning for the first group of rules that lacks approvers, or would without one author."""
    if policy is None:
        return []
    place = f"{environment.project.slug}/{environment.name}"
    for rules, members in _iter_rule_groups(policy, environment):
        if problem := _find_problem(policy, rules, members):
            return [f"{place} has too few approvers. {problem}"]
        names = members.get_names(members.people)
        problems = {pk: _find_problem(policy, rules, members, author=pk) for pk in names}
        blocking = [pk for pk in names if problems[pk]]
        if not blocking:
            continue
        authors = join_first([names[pk] for pk in blocking], conjunction="or")
        advice = (
            "Add an approver." if policy.cross_review else "Add an approver, or use cross review."
        )
        return [
            f"A commit by {authors} would block a change to {place}. {problems[blocking[0]]} {advice}"
        ]
    return []


def _iter_rule_groups(
    policy: Policy, environment: Environment
) -> Iterator[tuple[Sequence[ApprovalRule], EligibleApprovers]]:
    """Yield the rules that can apply together. Authors may approve a rollback, so its rules are left out."""
    kinds = (ChangeKind.PROMOTION, ChangeKind.EMERGENCY)
    for rules in dict.fromkeys(policy.for_change_kind(kind).approvals for kind in kinds):
        if not rules:
            continue
        members = find_rule_members(environment, rules)
        groups = group_rules_by_condition(rules)
        # Under cross review, one commit involves its author only in the rules that it matches.
        for group in groups if policy.cross_review else [*groups, rules]:
            yield group, members


def _find_problem(
    policy: Policy, rules: Sequence[ApprovalRule], members: EligibleApprovers, author: int = 0
) -> str:
    if author and policy.cross_review:
        members = replace(members, authors={author: frozenset({author})})
    elif author:
        members = replace(members, excluded={author: "authored a commit"})
    review = members.start_review(
        replace(policy, approvals=tuple(rules)), {}, needs_two_people=False
    )
    return review.check_feasibility().message
