"""Pages for a project's members and their effective permissions."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from django import forms
from django.db.models import Exists, OuterRef, Q
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils import timezone

from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.forms.members import AssignRoleForm
from catalog.models import (
    Environment,
    EnvironmentUserObjectPermission,
    Membership,
    User,
)
from catalog.permissions import GlobalPermission, Permission, has_global_permission
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import PageAction
from catalog.views.pagination import paginate
from catalog.views.projects import ProjectPage

SHORT_PERMISSION_LABELS: Final = {
    Permission.SUBMIT_CHANGE.codename: "Request",
    Permission.APPROVE_CHANGE.codename: "Approve",
    Permission.DEPLOY.codename: "Deploy",
    Permission.HANDLE_INCIDENTS.codename: "Handle incidents",
    Permission.ACTIVATE_POLICY.codename: "Activate policy",
}
"""Short labels for environment permissions, in display order."""


class MembersPage(ProjectPage):
    """``/projects/<slug>/members/``."""

    template_name = "catalog/members.html"

    def get_context(self) -> dict[str, Any]:
        """List the active memberships."""
        memberships = (
            Membership.objects.filter(project=self.project)
            .active()
            .select_related("user", "team", "role", "created_by")
            .prefetch_related("environments")
        )
        can_manage = self.permissions.has(Permission.MANAGE_MEMBERS)
        return {
            **super().get_context(),
            "members": paginate(memberships, self.request, descending=True),
            "may_manage": can_manage,
            "may_invite": can_manage
            and has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
            "form": AssignRoleForm(self.project) if can_manage else None,
        }

    def get_success_url(self) -> str:
        return reverse("catalog:project-members", args=[self.project.slug])


class AssignRole(PageAction, MembersPage):
    """``/projects/<slug>/members/give/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return AssignRoleForm(self.project, data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        membership = grant_membership(
            self.project,
            role=fields["role"],
            user=fields["user"],
            team=fields["team"],
            environments=list(fields["environments"]),
            expires_at=fields["expires_at"],
            by=self.caller,
        )
        return f"Assigned the role {membership.role} in {self.project} to {membership.member_name}."


class RemoveRole(LastReviewerWarningMixin, PageAction, MembersPage):
    """``/projects/<slug>/members/<pk>/end/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        memberships = Membership.objects.filter(project=self.project).select_related(
            "user", "team", "role"
        )
        membership = get_object_or_404(memberships, pk=self.kwargs["pk"])
        end_membership(membership, by=self.caller)
        return (
            f"Removed the role {membership.role} in {self.project} from {membership.member_name}."
        )


@dataclass(frozen=True)
class EffectivePermissions:
    """One account's permission labels for each environment."""

    account: User
    permission_labels: Sequence[Sequence[str]]


class EffectivePermissionsPage(ProjectPage):
    """``/projects/<slug>/members/reach/``: effective permissions per environment, read from the grants."""

    template_name = "catalog/members/permissions.html"

    def get_context(self) -> dict[str, Any]:
        """List all accounts with a permission on one of the project's environments."""
        environments = list(self.project.environments.in_use().order_by("position"))
        grants = EnvironmentUserObjectPermission.objects.filter(
            Q(expires_at=None) | Q(expires_at__gt=timezone.now()),
            content_object__in=environments,
            permission__codename__in=list(SHORT_PERMISSION_LABELS),
            user__is_active=True,
        )
        users = User.objects.filter(Exists(grants.filter(user=OuterRef("pk"))))
        accounts = paginate(users, self.request, key="username")
        return {
            **super().get_context(),
            "environments": environments,
            "people": accounts,
            "rows": _build_permission_rows(accounts.rows, environments, grants),
        }


def _build_permission_rows(
    accounts: Sequence[User], environments: Sequence[Environment], grants: Any
) -> list[EffectivePermissions]:
    granted: dict[tuple[int, int], set[str]] = defaultdict(set)
    user_grants = grants.filter(user__in=accounts)
    for user, environment_id, codename in user_grants.values_list(
        "user_id", "content_object_id", "permission__codename"
    ):
        granted[user, environment_id].add(codename)
    return [
        EffectivePermissions(
            account,
            [
                [
                    SHORT_PERMISSION_LABELS[codename]
                    for codename in SHORT_PERMISSION_LABELS
                    if codename in granted[account.pk, environment.pk]
                ]
                for environment in environments
            ],
        )
        for account in accounts
    ]
