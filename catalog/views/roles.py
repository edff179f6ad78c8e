"""Pages for roles, which are shared by all projects."""

from typing import Any

from django import forms
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.actions.change_role import change_role
from catalog.actions.create_role import create_role
from catalog.forms.people import NewRoleForm, RoleForm
from catalog.models import Membership, Project, Role
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    TITLES,
    Permission,
    PortalPermission,
    allowed_portal,
    require_portal,
)
from catalog.views.page import FormPage, Page
from catalog.views.paging import slice_of
from catalog.views.people import people_crumbs, people_tabs


def in_words(role: Role) -> list[str]:
    """Return the labels of the role's permissions, in canonical order."""
    return [
        TITLES[permission] for permission in Permission if permission.codename in role.permissions
    ]


class RolesPage(Page):
    """``/people/-/roles/``."""

    template_name = "catalog/roles.html"

    def context(self) -> dict[str, Any]:
        """List roles by slug."""
        roles = slice_of(Role.objects.all(), self.request, key="slug")
        return {
            "roles": roles,
            "rows": [(role, in_words(role)) for role in roles.rows],
            "tabs": people_tabs("roles", self.caller),
            "may_manage": allowed_portal(self.caller, PortalPermission.MANAGE_PEOPLE),
        }


class RolePage(Page):
    """``/people/-/roles/<slug>/``: the role's permissions and assignments."""

    template_name = "catalog/role.html"

    @cached_property
    def role(self) -> Role:
        """The role in the URL."""
        return get_object_or_404(Role, slug=self.kwargs["slug"])

    def back(self) -> str:
        return reverse("catalog:role", args=[self.role.slug])

    def context(self) -> dict[str, Any]:
        """Show the permissions, and the assignments in the projects that the user can see."""
        memberships = (
            Membership.objects.filter(role=self.role)
            .filter(project__in=Project.objects.visible_to(self.caller))
            .live()
            .select_related("project", "user", "team")
            .prefetch_related("environments")
        )
        permissions = [
            permission for permission in Permission if permission.codename in self.role.permissions
        ]
        return {
            "crumbs": people_crumbs("roles"),
            "role": self.role,
            "on_project": [
                TITLES[permission]
                for permission in permissions
                if permission not in ENVIRONMENT_PERMISSIONS
            ],
            "on_environments": [
                TITLES[permission]
                for permission in permissions
                if permission in ENVIRONMENT_PERMISSIONS
            ],
            "holders": slice_of(memberships, self.request, descending=True),
            "may_manage": allowed_portal(self.caller, PortalPermission.MANAGE_PEOPLE),
        }


class NewRolePage(FormPage):
    """``/people/-/new-role/``."""

    template_name = "catalog/role_new.html"
    form_class = NewRoleForm

    def form(self, data: Any = None) -> forms.Form:
        """Preselect the permission that every role needs."""
        return NewRoleForm(data, initial={"permissions": [Permission.VIEW_PROJECT.codename]})

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_portal(PortalPermission.MANAGE_PEOPLE, self.caller)
        return {"crumbs": people_crumbs("roles")}

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        self.created = create_role(**fields, by=self.caller)
        return f"Created the role {self.created.title}. You can now assign it in any project."

    def back(self) -> str:
        return reverse("catalog:role", args=[self.created.slug])


class EditRolePage(FormPage, RolePage):
    """``/people/-/roles/<slug>/edit/``: custom roles only."""

    template_name = "catalog/role_edit.html"
    form_class = RoleForm

    def form(self, data: Any = None) -> forms.Form:
        initial = {name: getattr(self.role, name) for name in RoleForm.base_fields}
        return RoleForm(data, initial=initial)

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_portal(PortalPermission.MANAGE_PEOPLE, self.caller)
        return {
            "crumbs": [*people_crumbs("roles"), (self.role.title, self.back())],
            "role": self.role,
        }

    def act(self, fields: dict[str, Any]) -> str:
        role = change_role(self.role, **fields, by=self.caller)
        return f"Saved the role {role.title}. The change applies to all users who have it."
