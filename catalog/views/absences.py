"""Who is away: one's own absences, those in a project, and who can sign meanwhile."""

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
    """One role of somebody who is away, and who has it meanwhile."""

    membership: Membership
    others: list[str]
    deputy: Deputy | None


@dataclass(frozen=True)
class Away:
    """One absence with the roles that it concerns."""

    absence: Absence
    roles: list[Role]


def away_in(absences: Iterable[Absence], memberships: Iterable[Membership]) -> list[Away]:
    """Return the absences with who else has each role; ``memberships`` are those of the projects."""
    by_person: Mapping[int, list[Membership]] = defaultdict(list)
    same: Mapping[tuple[int, int], dict[str, None]] = defaultdict(dict)
    absences = list(absences)
    gone = {each.person_id for each in absences}
    for each in memberships:
        if each.user_id is not None:
            by_person[each.user_id].append(each)
        members = each.team.members.all() if each.team else [each.user]
        for person in members:
            if person and person.pk not in gone:
                same[each.project_id, each.role_id][person.display_name] = None
    return [
        Away(
            absence,
            [
                Role(
                    each,
                    list(same[each.project_id, each.role_id]),
                    next((d for d in absence.deputies.all() if d.stands_for_id == each.pk), None),
                )
                for each in by_person[absence.person_id]
            ],
        )
        for absence in absences
    ]


def roles_in(projects: Any) -> Any:
    """Return the roles in force there, with whoever has them."""
    live = Membership.objects.live().filter(project__in=projects)
    return live.select_related("user", "team", "role", "project").prefetch_related("team__members")


class MyAbsencesPage(Page):
    """``/account/absences/``."""

    template_name = "catalog/absences.html"

    def context(self) -> dict[str, Any]:
        """List one's own that go on or are to come, with who can sign instead."""
        mine = Absence.objects.ahead().filter(person=self.caller)
        own = Q(memberships__user=self.caller, memberships__ended_at=None)
        projects = Project.objects.filter(own)
        away = away_in(
            mine.prefetch_related("deputies__person"), roles_in(projects) if mine else ()
        )
        return {"away": away, "form": AbsenceForm()}

    def back(self) -> str:
        """Return the address of this page."""
        return reverse("catalog:my-absences")


class AnnounceAbsence(PageAction, MyAbsencesPage):
    """``/account/absences/announce/``."""

    form_class: ClassVar[type[forms.Form] | None] = AbsenceForm

    def act(self, fields: dict[str, Any]) -> str:
        """Say it."""
        announce_absence(self.caller, **fields, by=self.caller)
        return "Your absence is shown wherever somebody would wait for your signature."


class EndMyAbsence(PageAction, MyAbsencesPage):
    """``/account/absences/<pk>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """End it now."""
        mine = Absence.objects.filter(person=self.caller)
        end_absence(get_object_or_404(mine, pk=self.kwargs["pk"]), by=self.caller)
        return "The absence has ended."


class ProjectAbsencesPage(ProjectPage):
    """``/projects/<slug>/absences/``: who of the project is away, and who has their role meanwhile."""

    template_name = "catalog/project_absences.html"
    tab = "catalog:project-members"

    def away(self) -> list[Away]:
        """Return the absences of those who have a role here."""
        roles = list(roles_in([self.project]))
        people = {each.user_id for each in roles if each.user_id}
        people |= {member.pk for each in roles if each.team for member in each.team.members.all()}
        absences = Absence.objects.ahead().filter(person__in=people).select_related("person")
        return away_in(absences.prefetch_related("deputies__person"), roles)

    def context(self) -> dict[str, Any]:
        """List them, and let whoever gives roles name deputies."""
        away = self.away()
        return {
            **super().context(),
            "away": away,
            "form": self.deputy_form(away)
            if self.permissions.may(Permission.MANAGE_MEMBERS)
            else None,
        }

    def deputy_form(self, away: Iterable[Away], data: Any = None) -> DeputyForm:
        """Return the form with the roles that have no deputy yet."""
        return DeputyForm(
            data,
            roles=[
                (
                    f"{each.absence.pk}-{role.membership.pk}",
                    f"{each.absence.person.display_name}, {role.membership.role.title}",
                )
                for each in away
                for role in each.roles
                if role.deputy is None
            ],
        )

    def back(self) -> str:
        """Return the address of this page."""
        return reverse("catalog:project-absences", args=[self.project.slug])


class NameDeputy(PageAction, ProjectAbsencesPage):
    """``/projects/<slug>/absences/deputy/``."""

    def form(self, data: Any = None) -> forms.Form:
        """Return the form for this project."""
        return self.deputy_form(self.away(), data)

    def act(self, fields: dict[str, Any]) -> str:
        """Name who has the role meanwhile."""
        absence, _, membership = fields["role"].partition("-")
        person = User.objects.filter(username=fields["person"]).first()
        if person is None:
            raise InvalidInput.of("person", "There is no such account.")
        made = name_deputy(
            Absence.objects.get(pk=absence),
            Membership.objects.select_related("project", "role").get(pk=membership),
            person=person,
            by=self.caller,
        )
        return f"{made.person.display_name} has the role while it is needed, and no longer."
