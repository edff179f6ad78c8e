"""Pages for roles, which are shared by all projects."""

from typing import Any

from django import forms
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.actions.create_role import create_role
from catalog.actions.update_role import update_role
from catalog.forms.users import NewRoleForm, RoleForm
from catalog.models import Membership, Project, Role
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    PERMISSION_LABELS,
    GlobalPermission,
    Permission,
    has_global_permission,
    require_global_permission,
)
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import FormPage, Page
from catalog.views.pagination import paginate
from catalog.views.users import build_user_breadcrumbs
from common.forms.outdated import reject_if_outdated


def get_permission_labels(role: Role) -> list[str]:
    """Return the labels of the role's permissions, in canonical order."""
    return [
        PERMISSION_LABELS[permission]
        for permission in Permission
        if permission.codename in role.permissions
    ]


class RolesPage(Page):
    """``/people/-/roles/``."""

    template_name = "catalog/roles.html"

    def get_context(self) -> dict[str, Any]:
        """List roles by slug."""
        roles = paginate(Role.objects.all(), self.request, key="slug")
        return {
            "roles": roles,
            "rows": [(role, get_permission_labels(role)) for role in roles.rows],
            "may_manage": has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
        }


class RolePage(Page):
    """``/people/-/roles/<slug>/``: the role's permissions and assignments."""

    template_name = "catalog/role.html"

    @cached_property
    def role(self) -> Role:
        return get_object_or_404(Role, slug=self.kwargs["slug"])

    def get_success_url(self) -> str:
        return reverse("catalog:role", args=[self.role.slug])

    def get_context(self) -> dict[str, Any]:
        """Show the permissions, and the assignments in the projects that the user can see."""
        memberships = (
            Membership.objects.filter(role=self.role)
            .filter(project__in=Project.objects.visible_to(self.caller))
            .active()
            .select_related("project", "user", "team")
            .prefetch_related("environments")
        )
        permissions = [
            permission for permission in Permission if permission.codename in self.role.permissions
        ]
        return {
            "crumbs": build_user_breadcrumbs("roles"),
            "role": self.role,
            "on_project": [
                PERMISSION_LABELS[permission]
                for permission in permissions
                if permission not in ENVIRONMENT_PERMISSIONS
            ],
            "on_environments": [
                PERMISSION_LABELS[permission]
                for permission in permissions
                if permission in ENVIRONMENT_PERMISSIONS
            ],
            "holders": paginate(memberships, self.request, descending=True),
            "may_manage": has_global_permission(self.caller, GlobalPermission.MANAGE_USERS),
        }


class NewRolePage(FormPage):
    """``/people/-/new-role/``."""

    template_name = "catalog/role_new.html"
    form_class = NewRoleForm

    def get_form(self, data: Any = None) -> forms.Form:
        """Preselect the permission that every role needs."""
        return NewRoleForm(data, initial={"permissions": [Permission.VIEW_PROJECT.codename]})

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return {"crumbs": build_user_breadcrumbs("roles")}

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        self.created = create_role(**fields, by=self.caller)
        return f"Created the role {self.created.title}. You can now assign it in any project."

    def get_success_url(self) -> str:
        return reverse("catalog:role", args=[self.created.slug])


class EditRolePage(LastReviewerWarningMixin, FormPage, RolePage):
    """``/people/-/roles/<slug>/edit/``: custom roles only."""

    template_name = "catalog/role_edit.html"
    form_class = RoleForm

    def get_form(self, data: Any = None) -> forms.Form:
        initial = {name: getattr(self.role, name) for name in RoleForm.base_fields}
        return reject_if_outdated(RoleForm(data, initial=initial))

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return {
            "crumbs": [*build_user_breadcrumbs("roles"), (self.role.title, self.get_success_url())],
            "role": self.role,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        role = update_role(self.role, **fields, by=self.caller)
        return f"Saved the role {role.title}. The change applies to all users who have it."
