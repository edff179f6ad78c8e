"""Pages and actions that create or change users."""

import secrets
from http import HTTPStatus
from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, render
from django.urls import reverse

from catalog.actions.add_identity import add_identity
from catalog.actions.change_person import change_person
from catalog.actions.create_person import create_person
from catalog.actions.reactivate_person import reactivate_person
from catalog.actions.remove_identity import remove_identity
from catalog.actions.set_password import set_password
from catalog.actions.set_portal_permissions import set_portal_permissions
from catalog.authority import require_superuser
from catalog.forms.people import (
    IdentityForm,
    NewPersonForm,
    PasswordForm,
    PersonForm,
    PortalPermissionsForm,
)
from catalog.models import Identity, User
from catalog.permissions import PortalPermission, require_portal
from catalog.views.page import FormPage, PageAction
from catalog.views.people import PersonPage, people_crumbs


class NewPersonPage(FormPage):
    """``/people/-/new/``."""

    template_name = "catalog/person_new.html"
    form_class = NewPersonForm

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_portal(PortalPermission.MANAGE_PEOPLE, self.caller)
        return {"crumbs": people_crumbs()}

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Create the user. A generated password is shown only in this response."""
        entered = fields.pop("password")
        generated = "" if entered else new_password()
        person = create_person(
            **fields, password=entered or generated, password_is_given=True, by=self.caller
        )
        if generated:
            return password_once(self.request, person, generated, HTTPStatus.CREATED)
        self.created = person
        return f"Created the account of {person.display_name}. Next, assign a project role."

    def back(self) -> str:
        return reverse("catalog:person", args=[self.created.username])


class EditPersonPage(FormPage, PersonPage):
    """``/people/<username>/edit/``: for the user and for user managers."""

    template_name = "catalog/person_edit.html"
    form_class = PersonForm

    def form(self, data: Any = None) -> forms.Form:
        initial = {name: getattr(self.person, name) for name in PersonForm.base_fields}
        return PersonForm(data, initial=initial)

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        if self.person.pk != self.caller.pk:
            require_portal(PortalPermission.MANAGE_PEOPLE, self.caller)
        return {
            "crumbs": [*people_crumbs(), (self.person.display_name, self.back())],
            "person": self.person,
        }

    def act(self, fields: dict[str, Any]) -> str:
        person = change_person(self.person, **fields, by=self.caller)
        return f"Saved the profile of {person.display_name}."


class SetPasswordPage(FormPage, PersonPage):
    """``/people/<username>/password/``: lets a superuser reset a password."""

    template_name = "catalog/person_password.html"
    form_class = PasswordForm

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_superuser(self.caller, "set another user's password")
        return {
            "crumbs": [*people_crumbs(), (self.person.display_name, self.back())],
            "person": self.person,
        }

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Set the password. A generated password is shown only in this response."""
        entered = fields["password"]
        generated = "" if entered else new_password()
        set_password(self.person, password=entered or generated, by=self.caller)
        if generated:
            return password_once(self.request, self.person, generated, HTTPStatus.OK)
        return f"Changed the password of {self.person.display_name}."


class ReactivatePerson(PageAction, PersonPage):
    """``/people/<username>/reactivate/``."""

    def act(self, fields: dict[str, Any]) -> str:
        reactivate_person(self.person, by=self.caller)
        return f"Reactivated {self.person.display_name}. Their unexpired roles apply again."


class AddIdentity(PageAction, PersonPage):
    """``/people/<username>/identities/``."""

    form_class = IdentityForm
    form_name = "identity_form"

    def act(self, fields: dict[str, Any]) -> str:
        add_identity(self.person, **fields, by=self.caller)
        return f"Linked {fields['value']} to {self.person.display_name}."


class RemoveIdentity(PageAction, PersonPage):
    """``/people/<username>/identities/<pk>/remove/``."""

    def act(self, fields: dict[str, Any]) -> str:
        if (
            self.person.pk != self.caller.pk
        ):  # check first, so that a 404 does not reveal which identities exist
            require_portal(PortalPermission.MANAGE_PEOPLE, self.caller)
        identity = get_object_or_404(Identity, user=self.person, pk=self.kwargs["pk"])
        value = identity.value
        remove_identity(identity, by=self.caller)
        return f"Unlinked {value} from {self.person.display_name}."


class SetPortalPermissions(PageAction, PersonPage):
    """``/people/<username>/portal-permissions/``."""

    form_class = PortalPermissionsForm
    form_name = "permissions_form"

    def act(self, fields: dict[str, Any]) -> str:
        set_portal_permissions(self.person, permissions=fields["permissions"], by=self.caller)
        return f"Saved the global permissions of {self.person.display_name}."


def new_password() -> str:
    """Return a random password with 120 bits of entropy."""
    return secrets.token_urlsafe(15)


def password_once(request: HttpRequest, person: User, password: str, status: int) -> HttpResponse:
    """Render a generated password once, without caching."""
    context = {"crumbs": people_crumbs(), "person": person, "password": password}
    response = render(request, "catalog/person_password_once.html", context, status=status)
    response["Cache-Control"] = "no-store"
    return response
