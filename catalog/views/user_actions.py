"""Pages and actions that create or change users."""

import secrets
from http import HTTPStatus
from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, render
from django.urls import reverse

from catalog.access.account_authority import require_superuser
from catalog.actions.add_identity import add_identity
from catalog.actions.create_user import create_user
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.remove_identity import remove_identity
from catalog.actions.reset_factors import reset_factors
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.set_password import set_password
from catalog.actions.update_user import update_user
from catalog.forms.users import (
    IdentityForm,
    NewUserForm,
    PasswordForm,
    UserProfileForm,
)
from catalog.models import Identity, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.views.page import FormPage, PageAction
from catalog.views.users import UserPage, build_permissions_form, build_user_breadcrumbs
from common.forms.outdated import reject_if_outdated


class NewUserPage(FormPage):
    """``/people/-/new/``."""

    template_name = "catalog/users/new.html"
    form_class = NewUserForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return {"crumbs": build_user_breadcrumbs()}

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Create the user. A generated password is shown only in this response."""
        entered = fields.pop("password")
        generated = "" if entered else generate_password()
        person = create_user(
            **fields, password=entered or generated, password_is_given=True, by=self.caller
        )
        if generated:
            return render_generated_password(self.request, person, generated, HTTPStatus.CREATED)
        self.created = person
        return f"Created the account of {person.display_name}. Next, assign a project role."

    def get_success_url(self) -> str:
        return reverse("catalog:person", args=[self.created.username])


class EditUserPage(FormPage, UserPage):
    """``/people/<username>/edit/``: for the user and for user managers."""

    template_name = "catalog/users/edit.html"
    form_class = UserProfileForm

    def get_form(self, data: Any = None) -> forms.Form:
        initial = {name: getattr(self.person, name) for name in UserProfileForm.base_fields}
        return reject_if_outdated(UserProfileForm(data, initial=initial))

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        if self.person.pk != self.caller.pk:
            require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return {
            "crumbs": [
                *build_user_breadcrumbs(),
                (self.person.display_name, self.get_success_url()),
            ],
            "person": self.person,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        person = update_user(self.person, **fields, by=self.caller)
        return f"Saved the profile of {person.display_name}."


class SetPasswordPage(FormPage, UserPage):
    """``/people/<username>/password/``: lets a superuser reset a password."""

    template_name = "catalog/users/set_password.html"
    form_class = PasswordForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_superuser(self.caller, "set another user's password")
        return {
            "crumbs": [
                *build_user_breadcrumbs(),
                (self.person.display_name, self.get_success_url()),
            ],
            "person": self.person,
        }

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Set the password. A generated password is shown only in this response."""
        entered = fields["password"]
        generated = "" if entered else generate_password()
        set_password(self.person, password=entered or generated, by=self.caller)
        if generated:
            return render_generated_password(self.request, self.person, generated, HTTPStatus.OK)
        return f"Changed the password of {self.person.display_name}."


class ResetFactors(PageAction, UserPage):
    """``/people/<username>/reset-mfa/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        reset_factors(self.person, by=self.caller)
        return f"Reset the two-factor authentication of {self.person.display_name}."


class ReactivateUser(PageAction, UserPage):
    """``/people/<username>/reactivate/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        reactivate_user(self.person, by=self.caller)
        return f"Reactivated {self.person.display_name}. Their unexpired roles apply again."


class AddIdentity(PageAction, UserPage):
    """``/people/<username>/identities/``."""

    form_class = IdentityForm
    form_name = "identity_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        add_identity(self.person, **fields, by=self.caller)
        return f"Linked {fields['value']} to {self.person.display_name}."


class RemoveIdentity(PageAction, UserPage):
    """``/people/<username>/identities/<pk>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        if (
            self.person.pk != self.caller.pk
        ):  # check first, so that a 404 does not reveal which identities exist
            require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        identity = get_object_or_404(Identity, user=self.person, pk=self.kwargs["pk"])
        value = identity.value
        remove_identity(identity, by=self.caller)
        return f"Unlinked {value} from {self.person.display_name}."


class SetGlobalPermissions(PageAction, UserPage):
    """``/people/<username>/portal-permissions/``."""

    form_name = "permissions_form"

    def get_form(self, data: Any = None) -> forms.Form:
        granted = self.person.user_permissions.values_list("codename", flat=True)
        return build_permissions_form(set(granted), data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        set_global_permissions(self.person, permissions=fields["permissions"], by=self.caller)
        return f"Saved the global permissions of {self.person.display_name}."


def generate_password() -> str:
    """Return a random password with 120 bits of entropy."""
    return secrets.token_urlsafe(15)


def render_generated_password(
    request: HttpRequest, person: User, password: str, status: int
) -> HttpResponse:
    """Render a generated password once, without caching."""
    context = {"crumbs": build_user_breadcrumbs(), "person": person, "password": password}
    response = render(request, "catalog/users/show_password.html", context, status=status)
    response["Cache-Control"] = "no-store"
    return response
