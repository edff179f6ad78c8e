"""Setup step: assign a user to each approver group that the policies require."""

from collections import Counter
from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.actions.give_membership import give_membership
from catalog.errors import InvalidInput
from catalog.forms.people import PersonChoice
from catalog.models import Membership, Role, User, UserKind
from catalog.permissions import Permission
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step
from releases.policy_document import ApprovalRule
from releases.policy_document.in_words import who_signs
from releases.quorum import Rule, could_ever_be_met


class PeopleForm(forms.Form):
    """Choose one user for each approver group that lacks members."""

    def __init__(self, state: Situation, data: Any = None) -> None:
        super().__init__(data)
        users = User.objects.filter(kind=UserKind.PERSON)
        suggested: set[str] = set()
        for rule in missing(state):
            suggestion = _usual(rule, state, suggested)
            suggested.add(suggestion)
            field = PersonChoice(
                label=rule.title or rule.name,
                initial=suggestion,
                help_text=f"Required: {who_signs(rule)}",
            )
            field.suggest(users)
            self.fields[_field_of(rule)] = field


class People(Step):
    name = "people"
    position = 30
    title = "Approvers"
    lead = "Users cannot approve their own changes, so assign another user to each approver group."
    submit_label = "Assign roles"
    needs = Permission.MANAGE_MEMBERS

    def standing(self, state: Situation) -> Progress:
        """Complete when the project's members can satisfy every approval rule."""
        if not state.policies:
            return Progress()
        if not any(state.rules):
            return Progress(is_done=True, says=["These policies require no approvals."])
        results = (
            could_ever_be_met(
                [Rule(rule.name, rule.required, _holders(rule, state)) for rule in rules]
            )
            for rules in state.rules
        )
        messages = list(dict.fromkeys(result.sentence for result in results if not result))
        if not messages:
            return Progress(is_done=True, says=["Every approval rule has enough approvers."])
        members = reverse("catalog:project-members", args=[state.project.slug])
        # Every group has members, but they overlap. An administrator must choose whom to add.
        links = [] if missing(state) else [(members, "Manage members")]
        return Progress(says=messages, links=links)

    def form(self, state: Situation, data: Any = None) -> forms.Form | None:
        """Suggest users who have the role in other projects."""
        return PeopleForm(state, data) if missing(state) else None

    def act(self, state: Situation, fields: dict[str, Any]) -> str:
        """Grant each user the matching role that they have elsewhere, or else the rule's first role."""
        for rule in missing(state):
            field = _field_of(rule)
            user = User.objects.filter(kind=UserKind.PERSON, username=fields[field]).first()
            if user is None:
                raise InvalidInput.of(field, "No user has this username.")
            memberships = Membership.objects.live().filter(user=user, role__slug__in=rule.roles)
            slug = memberships.values_list("role__slug", flat=True).first() or rule.roles[0]
            role = Role.objects.get(slug=slug)
            if user.pk not in state.people[slug]:
                give_membership(state.project, role=role, user=user, by=state.caller)
        return "Roles assigned. Approvers will see requests in their inbox."


def missing(state: Situation) -> list[ApprovalRule]:
    """Return the rules with too few approvers, one per set of roles."""
    role_rules = (rule for rules in state.rules for rule in rules if rule.roles)
    understaffed = (rule for rule in role_rules if len(_holders(rule, state)) < rule.required)
    return list({rule.roles: rule for rule in understaffed}.values())


def _field_of(rule: ApprovalRule) -> str:
    return f"for_{'_or_'.join(rule.roles)}"


def _holders(rule: ApprovalRule, state: Situation) -> frozenset[int]:
    user_ids = set().union(*(state.people.get(role, set()) for role in rule.roles))
    if rule.users or rule.teams:
        named_users = User.objects.filter(username__in=rule.users) | User.objects.filter(
            teams__slug__in=rule.teams
        )
        user_ids |= set(named_users.values_list("pk", flat=True))
    return frozenset(user_ids)


def _usual(rule: ApprovalRule, state: Situation, suggested: set[str]) -> str:
    """Return the user who has the role in the most other projects and is not already suggested."""
    memberships = Membership.objects.live().filter(
        role__slug__in=rule.roles, user__kind=UserKind.PERSON, user__is_active=True
    )
    memberships = memberships.exclude(user__in=_holders(rule, state) | {state.caller.pk})
    names = memberships.values_list("user__username", flat=True)
    candidates = (name for name, _ in Counter(sorted(names)).most_common() if name not in suggested)
    return next(candidates, "")


STEP: Final = People()
