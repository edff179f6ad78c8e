"""Setup step: add the team, its reviewer, and any further approvers that the policies require."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.actions.add_people import add_people
from catalog.errors import InvalidInput
from catalog.forms.people_list import PeopleField
from catalog.models import ArtifactKind, Project, Role, User
from catalog.permissions import GlobalPermission, Permission, has_global_permission
from catalog.roles import ON_CALL_ROLE
from catalog.views.invitations import build_links_context, build_people_preview
from catalog.views.preview import Preview
from deployments.actions.apply_deferred_protection import apply_deferred_protection
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from portal.setup.state import SetupState
from portal.setup.step import OneTimeResult, SetupStep, StepProgress
from releases.policy.document import ApprovalRule
from releases.policy.document.descriptions import describe_approvers
from releases.policy.quorum import QuorumRule, check_quorum_feasibility

_MEMBER_ROLE: Final = "developer"
_TRAINER_ROLE: Final = "data-scientist"
_RISK_ROLE: Final = "risk"
_WAIVER_ROLE: Final = "security"
_REVIEWER_ROLE: Final = "release-manager"


class TeamForm(forms.Form):
    """Name existing users, or addresses to invite.

    Attributes:
        roles: the role for the people in each field, from the least to the most specific.
    """

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data)
        self.caller = state.caller
        self.may_invite = has_global_permission(state.caller, GlobalPermission.MANAGE_USERS)
        self.roles = {"members": _MEMBER_ROLE, "reviewer": _REVIEWER_ROLE}
        self.fields["members"] = PeopleField(
            label="Team members",
            required=False,
            help_text="Email addresses, and usernames on lines of their own."
            + (
                " People without an account get an invitation; use the address in their commits."
                if self.may_invite
                else ""
            ),
        )
        self.fields["reviewer"] = PeopleField(
            label="Reviewer",
            required=not state.has_reviewer,
            widget=forms.TextInput(PLAIN_TEXT_ATTRS),
            help_text="The colleague who also reviews your changes to production's settings, "
            "as a release manager.",
        )
        if state.is_model_path:
            self.roles[f"for_{_TRAINER_ROLE}"] = _TRAINER_ROLE
            self.fields[f"for_{_TRAINER_ROLE}"] = PeopleField(
                label="Data scientists",
                required=False,
                help_text="They train models.",
            )
            self.fields["trainers_review_code"] = forms.BooleanField(
                label="The data scientists also approve code",
                required=False,
                initial=not state.users_by_role[_MEMBER_ROLE] - {state.caller.pk},
                help_text="They also get the role Developer. Your own code and imports need another "
                "developer's approval.",
            )
        for rule in find_understaffed_rules(state):
            if _MEMBER_ROLE not in rule.roles:
                self.roles[_get_field_name(rule)] = rule.roles[0]
                self.fields[_get_field_name(rule)] = PeopleField(
                    label=rule.title or rule.name,
                    required=False,
                    help_text=f"The policy also requires: {describe_approvers(rule)}",
                )
        self.is_model_path = state.is_model_path
        risk = next((name for name, role in self.roles.items() if role == _RISK_ROLE), None)
        if risk and state.is_model_path:
            self.fields[risk].required = self.fields.pop("reviewer").required
            self.fields[risk].help_text = (
                "Your risk officer. They approve models, edit this project's policy, and review "
                "your changes to production's settings."
            )
        # Only a superuser can give a role to themselves.
        if state.caller.is_superuser and state.caller.pk not in state.users_by_role[_MEMBER_ROLE]:
            self.fields["include_me"] = forms.BooleanField(
                label="I also approve deployments", required=False, initial=True
            )
        self._add_incident_fields(state)

    def _add_incident_fields(self, state: SetupState) -> None:
        roles = Role.objects.in_bulk(field_name="slug")
        if on_call := roles.get(ON_CALL_ROLE):
            # A custom role with this slug can have any permissions.
            self.fields["on_call"] = forms.BooleanField(
                label="The developers are on call",
                required=False,
                initial=on_call.built_in,
                help_text="They also get the role On call, to roll back, stop a deployment and unpin."
                if on_call.built_in
                else f"They also get your custom role {on_call.title}. Check its permissions first.",
            )
        assigned = {
            *self.roles.values(),
            *(slug for slug, ids in state.users_by_role.items() if ids),
        }
        waive = Permission.WAIVE_GATE.codename
        if not any(waive in roles[slug].permissions for slug in assigned & roles.keys()):
            self.fields["can_waive"] = forms.BooleanField(
                label="They can also waive failed gates",
                required=False,
                initial=True,
                help_text="The reviewer also gets the role Security. No other member can waive.",
            )
            self.order_fields(["members", "reviewer", "can_waive"])

    def _list_incident_roles(
        self, grants: Sequence[tuple[User | str, str]]
    ) -> list[tuple[User | str, str]]:
        added = {}
        if self.cleaned_data.get("on_call"):
            added[_MEMBER_ROLE] = ON_CALL_ROLE
        if self.cleaned_data.get("can_waive"):
            added[_REVIEWER_ROLE] = _WAIVER_ROLE
        return [(person, added[slug]) for person, slug in grants if slug in added]

    def clean(self) -> dict[str, Any]:
        """Return each person with their most specific role. Models and code have separate rules and roles."""
        fields = self.cleaned_data
        people: dict[User | str, str] = (
            {self.caller: _MEMBER_ROLE} if fields.get("include_me") else {}
        )
        lists = {name: fields[name] for name in self.roles if name in fields}
        for name, listed in lists.items():
            for person in listed.labels:
                if problem := self._find_problem(name, person, people.get(person)):
                    self.add_error(name, problem)
                people[person] = self.roles[name]
        grants = list(people.items())
        if self.is_model_path:
            members = [*lists["members"].labels] if "members" in lists else []
            if fields.get("trainers_review_code"):
                members += [person for person, slug in grants if slug == _TRAINER_ROLE]
            members += [self.caller] if fields.get("include_me") else []
            grants = list(dict.fromkeys([*((person, _MEMBER_ROLE) for person in members), *grants]))
        grants += self._list_incident_roles(grants)
        roles = Role.objects.in_bulk({slug for _, slug in grants}, field_name="slug")
        return {
            "people": [(person, roles[slug]) for person, slug in grants],
            "lists": list(lists.values()),
        }

    def _find_problem(self, field: str, person: User | str, earlier_role: str | None) -> str:
        if field == "reviewer" and person == self.caller:
            return "Choose a colleague. You cannot review your own changes."
        if isinstance(person, str) and not self.may_invite:
            return f"{person} has no account. Ask a Gatehouse administrator to invite them."
        if earlier_role not in (None, _MEMBER_ROLE, self.roles[field]):
            return f"{person} is already named above. Choose another person."
        return ""


class TeamStep(SetupStep):
    name = "people"
    position = 30
    title = "Team"
    lead = "Add everyone who commits. They follow their own changes here, and approve each other's."
    submit_label = "Preview team"
    edit_label = "Add people"
    required_permission = Permission.MANAGE_MEMBERS

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when the members and invited people include a reviewer and satisfy every approval rule."""
        people = set().union(*state.users_by_role.values())
        if not state.policies or not people - {state.project.created_by_id}:
            return StepProgress()
        problems = list(dict.fromkeys(_find_problems(state)))
        summary = f"{len(people)} {'person' if len(people) == 1 else 'people'}"
        links = [(reverse("catalog:project-members", args=[state.project.slug]), "Manage members")]
        if state.invitations:
            summary += f", including {len({row.email for row in state.invitations})} invited"
            if has_global_permission(state.caller, GlobalPermission.MANAGE_USERS):
                links = [(reverse("catalog:invitations"), "View invitations")]
        notes = problems or list(dict.fromkeys(_warn_about_authors(state)))
        if not problems and _awaits_invited_approver(state):
            notes = [
                *notes,
                "Invited approvers can approve once they accept. Rerun a job that stops before then.",
            ]
        return StepProgress(is_done=not problems, messages=[f"{summary}.", *notes], links=links)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        return TeamForm(state, data)

    def build_preview(self, state: SetupState, fields: dict[str, Any]) -> Preview:
        if not fields["people"]:
            raise InvalidInput.for_field("members", "Enter at least one person.")
        return build_people_preview(
            state.project,
            fields["people"],
            fields["lists"],
            submit_label="Add team",
            by=state.caller,
        )

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str | OneTimeResult:
        """Assign the roles and create the invitations, whose links are shown only once."""
        added = add_people(state.project, fields["people"], by=state.caller)
        apply_deferred_protection(Project.objects.filter(pk=state.project.pk))
        message = " ".join(added.messages)
        # One link accepts all of a person's roles.
        links = list({link.invitation.email: link for link in added.links}.values())
        return OneTimeResult(build_links_context(links), message) if links else message


def _awaits_invited_approver(state: SetupState) -> bool:
    roles = {role for rules in state.rules for rule in rules for role in rule.roles}
    is_invited = any(row.role and row.role.slug in roles for row in state.invitations)
    return is_invited and not any(row.report_only for row in state.production)


def _find_problems(state: SetupState) -> Iterator[str]:
    if not state.has_reviewer:
        yield "No other user can review changes to production's settings. Name a reviewer."
    for rules in state.rules:
        quorum = [
            QuorumRule(rule.name, rule.required, _get_approver_ids(rule, state), title=rule.title)
            for rule in rules
        ]
        if not (result := check_quorum_feasibility(quorum)):
            yield result.message


def find_understaffed_rules(state: SetupState) -> list[ApprovalRule]:
    """Return the rules with too few approvers, one per set of roles."""
    role_rules = (rule for rules in state.rules for rule in rules if rule.roles)
    understaffed = (
        rule for rule in role_rules if len(_get_approver_ids(rule, state)) < rule.required
    )
    return list({rule.roles: rule for rule in understaffed}.values())


def _needs_second_person(rule: ApprovalRule, state: SetupState) -> bool:
    policies = state.combined_policies.values()
    return any(policy.accepts_endorsements and rule in policy.approvals for policy in policies)


def _warn_about_authors(state: SetupState) -> Iterator[str]:
    for rule in (rule for rules in state.rules for rule in rules):
        if (
            not (rule.when and rule.when.terms == {("kinds", ArtifactKind.MODEL)})
            and _needs_second_person(rule, state)
            and len(_get_approver_ids(rule, state)) == rule.required
        ):
            yield (
                f"{rule.title or rule.name} needs one more for commits by an approver or an unknown "
                "author. Add everyone who commits."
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


STEP: Final = TeamStep()
