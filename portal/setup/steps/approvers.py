"""Setup step: assign a user to each approver group that the policies require."""

from collections import Counter
from collections.abc import Iterator
from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.actions.grant_membership import grant_membership
from catalog.errors import InvalidInput
from catalog.forms.users import UsernameField
from catalog.models import Membership, Role, User, UserKind
from catalog.permissions import Permission
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from releases.policy.document import ApprovalRule
from releases.policy.document.descriptions import describe_approvers
from releases.policy.quorum import QuorumRule, check_quorum_feasibility


class ApproversForm(forms.Form):
    """Choose one user for each approver group that lacks members."""

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data)
        users = User.objects.filter(kind=UserKind.PERSON)
        suggested: set[str] = set()
        for rule in find_understaffed_rules(state):
            suggestion = _suggest_approver(rule, state, suggested)
            suggested.add(suggestion)
            field = UsernameField(
                label=rule.title or rule.name,
                initial=suggestion,
                help_text=f"Required: {describe_approvers(rule)}",
            )
            field.suggest(users)
            self.fields[_get_field_name(rule)] = field
            if _needs_second_person(rule, state):
                # Only a superuser can give a role to themselves.
                caller = state.caller.username if state.caller.is_superuser else ""
                second = UsernameField(
                    label="Second approver",
                    required=False,
                    initial=_suggest_approver(rule, state, suggested) or caller,
                    help_text="Reviews commits by the first approver or by an unknown author.",
                )
                second.suggest(users)
                self.fields[f"second_{_get_field_name(rule)}"] = second


class ApproversStep(SetupStep):
    name = "people"
    position = 30
    title = "Approvers"
    lead = "Users cannot approve their own changes, so assign another user to each approver group."
    submit_label = "Assign roles"
    required_permission = Permission.MANAGE_MEMBERS

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when the project's members can satisfy every approval rule."""
        if not state.policies:
            return StepProgress()
        if not any(state.rules):
            return StepProgress(is_done=True, messages=["These policies require no approvals."])
        results = (
            check_quorum_feasibility(
                [
                    QuorumRule(
                        rule.name, rule.required, _get_approver_ids(rule, state), title=rule.title
                    )
                    for rule in rules
                ]
            )
            for rules in state.rules
        )
        messages = list(dict.fromkeys(result.message for result in results if not result))
        members = reverse("catalog:project-members", args=[state.project.slug])
        if not messages:
            notes = list(dict.fromkeys(_warn_about_authors(state)))
            return StepProgress(
                is_done=True,
                messages=["Every approval rule has enough approvers.", *notes],
                links=[(members, "Manage members")] if notes else [],
            )
        # Every group has members, but they overlap. An administrator must choose whom to add.
        links = [] if find_understaffed_rules(state) else [(members, "Manage members")]
        return StepProgress(messages=messages, links=links)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        """Suggest users who have the role in other projects."""
        return ApproversForm(state, data) if find_understaffed_rules(state) else None

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """Grant each user the matching role that they have elsewhere, or else the rule's first role."""
        for rule in find_understaffed_rules(state):
            names = (_get_field_name(rule), f"second_{_get_field_name(rule)}")
            chosen = {_get_user(name, fields[name]) for name in names if fields.get(name)}
            for user in sorted(chosen, key=lambda user: user.pk):
                _grant_role(user, rule, state)
        return "Roles assigned. Approvers will see requests in their inbox."


def find_understaffed_rules(state: SetupState) -> list[ApprovalRule]:
    """Return the rules with too few approvers, one per set of roles."""
    role_rules = (rule for rules in state.rules for rule in rules if rule.roles)
    understaffed = (
        rule for rule in role_rules if len(_get_approver_ids(rule, state)) < rule.required
    )
    return list({rule.roles: rule for rule in understaffed}.values())


def _get_user(field: str, username: str) -> User:
    user = User.objects.filter(kind=UserKind.PERSON, username=username).first()
    if user is None:
        raise InvalidInput.for_field(field, "No user has this username.")
    return user


def _grant_role(user: User, rule: ApprovalRule, state: SetupState) -> None:
    memberships = Membership.objects.active().filter(user=user, role__slug__in=rule.roles)
    slug = memberships.values_list("role__slug", flat=True).first() or rule.roles[0]
    if user.pk not in state.users_by_role[slug]:
        grant_membership(
            state.project, role=Role.objects.get(slug=slug), user=user, by=state.caller
        )


def _needs_second_person(rule: ApprovalRule, state: SetupState) -> bool:
    policies = state.combined_policies.values()
    return any(policy.accepts_confirmations and rule in policy.approvals for policy in policies)


def _warn_about_authors(state: SetupState) -> Iterator[str]:
    for rule in (rule for rules in state.rules for rule in rules):
        if (
            _needs_second_person(rule, state)
            and len(_get_approver_ids(rule, state)) == rule.required
        ):
            yield (
                f"{rule.title or rule.name} needs one more for commits by an approver or an unknown "
                "author. Give its role to everyone who commits."
            )


def _get_field_name(rule: ApprovalRule) -> str:
    return f"for_{'_or_'.join(rule.roles)}"


def _get_approver_ids(rule: ApprovalRule, state: SetupState) -> frozenset[int]:
    user_ids = set().union(*(state.users_by_role.get(role, set()) for role in rule.roles))
    if rule.users or rule.teams:
        named_users = User.objects.filter(username__in=rule.users) | User.objects.filter(
            teams__slug__in=rule.teams
        )
        user_ids |= set(named_users.values_list("pk", flat=True))
    return frozenset(user_ids)


def _suggest_approver(rule: ApprovalRule, state: SetupState, suggested: set[str]) -> str:
    """Return the user who has the role in the most other projects and is not already suggested."""
    memberships = Membership.objects.active().filter(
        role__slug__in=rule.roles, user__kind=UserKind.PERSON, user__is_active=True
    )
    memberships = memberships.exclude(user__in=_get_approver_ids(rule, state) | {state.caller.pk})
    names = memberships.values_list("user__username", flat=True)
    candidates = (name for name, _ in Counter(sorted(names)).most_common() if name not in suggested)
    return next(candidates, "")


STEP: Final = ApproversStep()
