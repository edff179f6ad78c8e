"""Pages for teams."""

from typing import Any

from django.db.models import Count, Exists, OuterRef
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.rename_team import rename_team
from catalog.actions.retire_team import retire_team
from catalog.forms.users import NewTeamForm, RenameTeamForm, TeamMemberForm
from catalog.models import Environment, Membership, Project, Team, User
from catalog.permissions import GlobalPermission, has_global_permission, require_global_permission
from catalog.protection.rules import load_rule_source
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import paginate
from catalog.views.users import MAX_LISTED_MEMBERSHIPS, build_user_breadcrumbs
from common.forms.outdated import reject_if_outdated


class TeamsPage(Page):
    """``/people/-/teams/``."""

    template_name = "catalog/teams.html"

    def get_context(self) -> dict[str, Any]:
        """List teams by slug."""
        teams = Team.objects.in_use().annotate(size=Count("members"))
        return {
            "teams": paginate(teams, self.request, key="slug"),
            "may_manage": has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
        }


class TeamPage(Page):
    """``/people/-/teams/<slug>/``: the team's members and roles."""

    template_name = "catalog/team.html"

    @cached_property
    def team(self) -> Team:
        return get_object_or_404(Team, slug=self.kwargs["slug"])

    def get_success_url(self) -> str:
        return reverse("catalog:team", args=[self.team.slug])

    def get_context(self) -> dict[str, Any]:
        """List the members, and the team's roles in the projects that the user can see."""
        roles = (
            Membership.objects.filter(team=self.team)
            .filter(project__in=Project.objects.visible_to(self.caller))
            .active()
            .select_related("project", "role")
            .prefetch_related("environments")
            .order_by("project__slug", "pk")[:MAX_LISTED_MEMBERSHIPS]
        )
        can_manage = not self.team.retired_at and has_global_permission(
            self.caller, GlobalPermission.MANAGE_USERS
        )
        synced = self.team.synced_members.filter(user=OuterRef("pk"))
        members = self.team.members.annotate(
            is_synced=Exists(synced), is_only_synced=Exists(synced.filter(is_also_manual=False))
        )
        return {
            "crumbs": build_user_breadcrumbs("teams"),
            "team": self.team,
            "members": paginate(members, self.request, key="username"),
            "memberships": roles,
            "may_manage": can_manage,
            "form": TeamMemberForm() if can_manage else None,
            "is_named_by_rule": can_manage and not members.exists() and self._is_named_by_rule(),
            "rename_form": self.build_rename_form(),
        }

    def _is_named_by_rule(self) -> bool:
        environments = list(Environment.objects.in_use().select_related("project"))
        return bool(load_rule_source().filter_by_approver_group(environments, team=self.team.slug))

    def build_rename_form(self, data: Any = None) -> RenameTeamForm:
        return reject_if_outdated(RenameTeamForm(data, initial={"name": self.team.name}))


class NewTeamPage(FormPage):
    """``/people/-/new-team/``."""

    template_name = "catalog/team_new.html"
    form_class = NewTeamForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return {"crumbs": build_user_breadcrumbs("teams")}

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        self.created = create_team(**fields, by=self.caller)
        return f"Created the team {self.created.name}. Next, add its members."

    def get_success_url(self) -> str:
        return reverse("catalog:team", args=[self.created.slug])


class RenameTeam(PageAction, TeamPage):
    """``/people/-/teams/<slug>/rename/``."""

    form_name = "rename_form"

    def get_form(self, data: Any = None) -> RenameTeamForm:
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return self.build_rename_form(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Renamed the team to {rename_team(self.team, **fields, by=self.caller)}."


class RetireTeam(PageAction, TeamPage):
    """``/people/-/teams/<slug>/retire/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Retired the team {retire_team(self.team, by=self.caller)}."


class AddTeamMember(PageAction, TeamPage):
    """``/people/-/teams/<slug>/members/``."""

    form_class = TeamMemberForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        person: User = fields["user"]
        add_team_member(self.team, person, by=self.caller)
        return f"Added {person.display_name} to the team. They now have the team's roles."


class RemoveTeamMember(LastReviewerWarningMixin, PageAction, TeamPage):
    """``/people/-/teams/<slug>/members/<username>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        person = get_object_or_404(User, username=self.kwargs["username"])
        remove_team_member(self.team, person, by=self.caller)
        if self.team.synced_members.filter(user=person).exists():
            return f"Removed the manual membership. {person.display_name} stays a synced member."
        return f"Removed {person.display_name} from the team. They no longer have the team's roles."
