"""Who signs: for each function that the policies name, somebody who holds it here."""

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
    """One person for each function that is missing."""

    def __init__(self, here: Situation, data: Any = None) -> None:
        super().__init__(data)
        people = User.objects.filter(kind=UserKind.PERSON)
        taken: set[str] = set()
        for rule in missing(here):
            usual = _usual(rule, here, taken)
            taken.add(usual)
            field = PersonChoice(
                label=rule.title or rule.name, initial=usual, help_text=f"Needed: {who_signs(rule)}"
            )
            field.suggest(people)
            self.fields[_field_of(rule)] = field


class People(Step):
    """Everybody whom a policy asks."""

    name = "people"
    position = 30
    title = "People"
    lead = "Nobody signs their own change, so somebody else has to hold each function."
    submit_label = "Give them their roles"
    needs = Permission.MANAGE_MEMBERS

    def standing(self, here: Situation) -> Progress:
        """Done when these people could meet every rule."""
        if not here.policies:
            return Progress()
        if not any(here.rules):
            return Progress(is_done=True, says=["These policies ask nobody to sign."])
        possible = (
            could_ever_be_met(
                [Rule(each.name, each.required, _holders(each, here)) for each in rules]
            )
            for rules in here.rules
        )
        says = list(dict.fromkeys(each.sentence for each in possible if not each))
        if not says:
            return Progress(is_done=True, says=["Somebody can sign for every function."])
        members = reverse("catalog:project-members", args=[here.project.slug])
        # Where each function has its people, but they are the same ones, only somebody who looks can tell.
        links = [] if missing(here) else [(members, "Give somebody else a role")]
        return Progress(says=says, links=links)

    def form(self, here: Situation, data: Any = None) -> forms.Form | None:
        """Offer whoever holds the function elsewhere."""
        return PeopleForm(here, data) if missing(here) else None

    def act(self, here: Situation, fields: dict[str, Any]) -> str:
        """Give each the first role that the rule names, or the one they hold elsewhere."""
        for rule in missing(here):
            field = _field_of(rule)
            person = User.objects.filter(kind=UserKind.PERSON, username=fields[field]).first()
            if person is None:
                raise InvalidInput.of(field, "There is no person of that user name.")
            memberships = Membership.objects.live().filter(user=person, role__slug__in=rule.roles)
            slug = memberships.values_list("role__slug", flat=True).first() or rule.roles[0]
            role = Role.objects.get(slug=slug)
            if person.pk not in here.people[slug]:
                give_membership(here.project, role=role, user=person, by=here.caller)
        return "They have their roles, and find in their inbox what waits for them."


def missing(here: Situation) -> list[ApprovalRule]:
    """Return the functions, each once, for which too few people could sign."""
    found = (rule for rules in here.rules for rule in rules if rule.roles)
    few = (rule for rule in found if len(_holders(rule, here)) < rule.required)
    return list({rule.roles: rule for rule in few}.values())


def _field_of(rule: ApprovalRule) -> str:
    return f"for_{'_or_'.join(rule.roles)}"


def _holders(rule: ApprovalRule, here: Situation) -> frozenset[int]:
    found = set().union(*(here.people.get(role, set()) for role in rule.roles))
    if rule.users or rule.teams:
        named = User.objects.filter(username__in=rule.users) | User.objects.filter(
            teams__slug__in=rule.teams
        )
        found |= set(named.values_list("pk", flat=True))
    return frozenset(found)


def _usual(rule: ApprovalRule, here: Situation, taken: set[str]) -> str:
    """Return who holds the function in most other projects, and is not asked for another one here."""
    others = Membership.objects.live().filter(
        role__slug__in=rule.roles, user__kind=UserKind.PERSON, user__is_active=True
    )
    others = others.exclude(user__in=_holders(rule, here) | {here.caller.pk})
    names = others.values_list("user__username", flat=True)
    counted = (name for name, _ in Counter(sorted(names)).most_common() if name not in taken)
    return next(counted, "")


STEP: Final = People()
