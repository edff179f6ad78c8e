"""Pages for a user's own absences, and for a project's absences and delegates."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from django import forms
from django.db.models import Q
from django.shortcuts import get_object_or_404
from django.urls import reverse

from catalog.actions.announce_absence import announce_absence
from catalog.actions.end_absence import end_absence
from catalog.actions.name_deputy import name_deputy
from catalog.errors import InvalidInput
from catalog.forms.absences import AbsenceForm, DeputyForm
from catalog.models import Absence, Deputy, Membership, Project, User
from catalog.permissions import Permission
from catalog.views.page import Page, PageAction
from catalog.views.projects import ProjectPage


@dataclass(frozen=True)
class Role:
    """One role of an absent user, the other users who have it, and its delegate."""

    membership: Membership
    others: list[str]
    deputy: Deputy | None


@dataclass(frozen=True)
class Away:
    """An absence and the roles that it affects."""

    absence: Absence
    roles: list[Role]


def away_in(absences: Iterable[Absence], memberships: Iterable[Membership]) -> list[Away]:
    """Return each absence with the cover for its roles. ``memberships`` are all those of the projects."""
    by_person: Mapping[int, list[Membership]] = defaultdict(list)
    names_by_role: Mapping[tuple[int, int], dict[str, None]] = defaultdict(dict)
    absences = list(absences)
    absent_ids = {absence.person_id for absence in absences}
    for membership in memberships:
        if membership.user_id is not None:
            by_person[membership.user_id].append(membership)
        members = membership.team.members.all() if membership.team else [membership.user]
        for person in members:
            if person and person.pk not in absent_ids:
                names_by_role[membership.project_id, membership.role_id][person.display_name] = None
    return [
        Away(
            absence,
            [
                Role(
                    own_membership,
                    list(names_by_role[own_membership.project_id, own_membership.role_id]),
                    next(
                        (
                            delegation
                            for delegation in absence.deputies.all()
                            if delegation.stands_for_id == own_membership.pk
                        ),
                        None,
                    ),
                )
                for own_membership in by_person[absence.person_id]
            ],
        )
        for absence in absences
    ]


def roles_in(projects: Any) -> Any:
    """Return the active memberships of the projects, with their users and teams."""
    memberships = Membership.objects.live().filter(project__in=projects)
    return memberships.select_related("user", "team", "role", "project").prefetch_related(
        "team__members"
    )


class MyAbsencesPage(Page):
    """``/account/absences/``."""

    template_name = "catalog/absences.html"

    def context(self) -> dict[str, Any]:
        """List the user's current and upcoming absences, and who can approve instead."""
        own_absences = Absence.objects.ahead().filter(person=self.caller)
        is_member = Q(memberships__user=self.caller, memberships__ended_at=None)
        projects = Project.objects.filter(is_member)
        covers = away_in(
            own_absences.prefetch_related("deputies__person"),
            roles_in(projects) if own_absences else (),
        )
        return {"away": covers, "form": AbsenceForm()}

    def back(self) -> str:
        return reverse("catalog:my-absences")


class AnnounceAbsence(PageAction, MyAbsencesPage):
    """``/account/absences/announce/``."""

    form_class: ClassVar[type[forms.Form] | None] = AbsenceForm

    def act(self, fields: dict[str, Any]) -> str:
        announce_absence(self.caller, **fields, by=self.caller)
        return "Absence saved. It is shown on requests that need your approval."


class EndMyAbsence(PageAction, MyAbsencesPage):
    """``/account/absences/<pk>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        own_absences = Absence.objects.filter(person=self.caller)
        end_absence(get_object_or_404(own_absences, pk=self.kwargs["pk"]), by=self.caller)
        return "Absence ended."


class ProjectAbsencesPage(ProjectPage):
    """``/projects/<slug>/absences/``: absent members and their delegates."""

    template_name = "catalog/project_absences.html"
    tab = "catalog:project-members"

    def away(self) -> list[Away]:
        """Return the absences of the project's members."""
        roles = list(roles_in([self.project]))
        member_ids = {role.user_id for role in roles if role.user_id}
        member_ids |= {
            member.pk for role in roles if role.team for member in role.team.members.all()
        }
        absences = Absence.objects.ahead().filter(person__in=member_ids).select_related("person")
        return away_in(absences.prefetch_related("deputies__person"), roles)

    def context(self) -> dict[str, Any]:
        """List the absences, with the delegate form for users who manage members."""
        covers = self.away()
        return {
            **super().context(),
            "away": covers,
            "form": self.deputy_form(covers)
            if self.permissions.may(Permission.MANAGE_MEMBERS)
            else None,
        }

    def deputy_form(self, covers: Iterable[Away], data: Any = None) -> DeputyForm:
        """Return the form for the roles that have no delegate yet."""
        return DeputyForm(
            data,
            roles=[
                (
                    f"{cover.absence.pk}-{role.membership.pk}",
                    f"{cover.absence.person.display_name}, {role.membership.role.title}",
                )
                for cover in covers
                for role in cover.roles
                if role.deputy is None
            ],
        )

    def back(self) -> str:
        return reverse("catalog:project-absences", args=[self.project.slug])


class NameDeputy(PageAction, ProjectAbsencesPage):
    """``/projects/<slug>/absences/deputy/``."""

    def form(self, data: Any = None) -> forms.Form:
        return self.deputy_form(self.away(), data)

    def act(self, fields: dict[str, Any]) -> str:
        absence, _, membership = fields["role"].partition("-")
        person = User.objects.filter(username=fields["person"]).first()
        if person is None:
            raise InvalidInput.of("person", "No account has this username.")
        delegation = name_deputy(
            Absence.objects.get(pk=absence),
            Membership.objects.select_related("project", "role").get(pk=membership),
            person=person,
            by=self.caller,
        )
        return f"{delegation.person.display_name} is the delegate for this role during the absence."
