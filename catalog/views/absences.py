"""Pages for a user's own absences, and for a project's absences and delegates."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from django import forms
from django.db.models import Prefetch, QuerySet
from django.shortcuts import get_object_or_404
from django.urls import reverse

from catalog.access.affected_projects import get_user_project_ids
from catalog.actions.assign_delegate import ASSIGN_DELEGATE_ACTION, assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.end_absence import end_absence
from catalog.errors import InvalidInput
from catalog.forms.absences import AbsenceForm, DelegateForm
from catalog.models import Absence, ConfigChange, Deputy, Membership, User
from catalog.permissions import Permission
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import Page, PageAction
from catalog.views.projects import ProjectPage


@dataclass(frozen=True)
class RoleCoverage:
    """One role of an absent user, the other users who have it, and its delegate."""

    membership: Membership
    others: list[str]
    deputy: Deputy | None
    proposal: ConfigChange | None
    """A delegate's assignment that waits for a second person."""

    @property
    def title(self) -> str:
        """The role, and the team through which the user has it."""
        role, team = self.membership.role, self.membership.team
        return f"{role.title} (team {team.name})" if team else role.title


@dataclass(frozen=True)
class AbsenceCoverage:
    """An absence and the roles that it affects."""

    absence: Absence
    roles: list[RoleCoverage]


def build_absence_coverage(
    absences: Iterable[Absence], memberships: Iterable[Membership]
) -> list[AbsenceCoverage]:
    """Return each absence with the cover for its roles. ``memberships`` are all those of the projects."""
    by_person: Mapping[int, list[Membership]] = defaultdict(list)
    names_by_role: Mapping[tuple[int, int], dict[str, None]] = defaultdict(dict)
    absences = list(absences)
    proposals = _load_proposals(absences)
    absent_ids = {absence.person_id for absence in absences}
    for membership in memberships:
        members = membership.team.members.all() if membership.team else [membership.user]
        for person in filter(None, members):
            if person.pk in absent_ids:
                by_person[person.pk].append(membership)
            else:
                names_by_role[membership.project_id, membership.role_id][person.display_name] = None
    covers = []
    for absence in absences:
        delegates = {row.stands_for_id: row for row in reversed(absence.deputies.all())}
        roles = []
        for membership in by_person[absence.person_id]:
            others = list(names_by_role[membership.project_id, membership.role_id])
            proposal = proposals.get((absence.pk, membership.pk))
            roles.append(RoleCoverage(membership, others, delegates.get(membership.pk), proposal))
        covers.append(AbsenceCoverage(absence, roles))
    return covers


def _load_proposals(absences: Collection[Absence]) -> dict[tuple[int, int], ConfigChange]:
    """Return the pending assignments of delegates, by the IDs of the absence and the membership."""
    if not absences:
        return {}
    changes = ConfigChange.objects.pending().filter(
        action=ASSIGN_DELEGATE_ACTION, arguments__0__0__pk__in=[row.pk for row in absences]
    )
    proposals = {}
    for change in changes:
        absence, membership = change.arguments[0][:2]
        proposals[absence["pk"], membership["pk"]] = change
    return proposals


def _with_delegates(absences: QuerySet[Absence]) -> QuerySet[Absence]:
    delegates = Deputy.objects.without_removed().select_related("person")
    return absences.prefetch_related(Prefetch("deputies", delegates))


def get_active_memberships(projects: Any) -> Any:
    """Return the active memberships of the projects, with their users and teams."""
    memberships = Membership.objects.active().filter(project__in=projects)
    return memberships.select_related("user", "team", "role", "project").prefetch_related(
        "team__members"
    )


class MyAbsencesPage(Page):
    """``/account/absences/``."""

    template_name = "catalog/absences.html"

    def get_context(self) -> dict[str, Any]:
        """List the user's current and upcoming absences, and who can approve instead."""
        own_absences = Absence.objects.current_or_upcoming().filter(person=self.caller)
        projects = get_user_project_ids(self.caller)
        covers = build_absence_coverage(
            _with_delegates(own_absences),
            get_active_memberships(projects) if own_absences else (),
        )
        return {"away": covers, "form": AbsenceForm()}

    def get_success_url(self) -> str:
        return reverse("catalog:my-absences")


class CreateAbsence(PageAction, MyAbsencesPage):
    """``/account/absences/announce/``."""

    form_class: ClassVar[type[forms.Form] | None] = AbsenceForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        create_absence(self.caller, **fields, by=self.caller)
        return "Absence saved. It is shown on requests that need your approval."


class EndMyAbsence(PageAction, MyAbsencesPage):
    """``/account/absences/<pk>/end/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        own_absences = Absence.objects.filter(person=self.caller)
        end_absence(get_object_or_404(own_absences, pk=self.kwargs["pk"]), by=self.caller)
        return "Absence ended."


class ProjectAbsencesPage(ProjectPage):
    """``/projects/<slug>/absences/``: absent members and their delegates."""

    template_name = "catalog/project_absences.html"

    def get_absences(self) -> list[AbsenceCoverage]:
        roles = list(get_active_memberships([self.project]))
        member_ids = {role.user_id for role in roles if role.user_id}
        member_ids |= {
            member.pk for role in roles if role.team for member in role.team.members.all()
        }
        absences = (
            Absence.objects.current_or_upcoming()
            .filter(person__in=member_ids)
            .select_related("person")
        )
        return build_absence_coverage(_with_delegates(absences), roles)

    def get_context(self) -> dict[str, Any]:
        """List the absences, with the delegate form for users who manage members."""
        covers = self.get_absences()
        return {
            **super().get_context(),
            "away": covers,
            "form": self.build_delegate_form(covers)
            if self.permissions.has(Permission.MANAGE_MEMBERS)
            else None,
        }

    def build_delegate_form(
        self, covers: Iterable[AbsenceCoverage], data: Any = None
    ) -> DelegateForm:
        """Return the form for the roles that have no delegate yet."""
        return DelegateForm(
            data,
            roles=[
                (
                    f"{cover.absence.pk}-{role.membership.pk}",
                    f"{cover.absence.person.display_name}, {role.title}",
                )
                for cover in covers
                for role in cover.roles
                if role.deputy is None
            ],
        )

    def get_success_url(self) -> str:
        return reverse("catalog:project-absences", args=[self.project.slug])


class AssignDelegate(LastReviewerWarningMixin, PageAction, ProjectAbsencesPage):
    """``/projects/<slug>/absences/deputy/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return self.build_delegate_form(self.get_absences(), data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        absence, _, membership = fields["role"].partition("-")
        person = User.objects.filter(username=fields["person"]).first()
        if person is None:
            raise InvalidInput.for_field("person", "No account has this username.")
        delegation = assign_delegate(
            Absence.objects.get(pk=absence),
            Membership.objects.select_related("project", "role").get(pk=membership),
            person=person,
            by=self.caller,
        )
        return f"{delegation.person.display_name} is the delegate for this role during the absence."
