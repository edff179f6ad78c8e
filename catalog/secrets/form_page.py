"""The base class for pages whose form has a ``CredentialField``."""

from collections.abc import Iterable
from functools import partial
from typing import Any

from django import forms
from django.db.models import Q, Value
from django.http import HttpResponse

from catalog.forms.suggestions import MAX_SUGGESTIONS
from catalog.models import Project
from catalog.protection.errors import ApprovalRequired
from catalog.secrets.fields import CredentialField
from catalog.secrets.models import ExposedSecret, SecretBinding, SecretSource, StoredSecret
from catalog.secrets.pasted import PastedSecret, add_pasted_secrets
from catalog.views.page import FormPage, PageAction
from common.db.nesting import call_nested


class CredentialAction(PageAction):
    """Stores pasted values as secrets, so that ``perform_action`` gets only names."""

    def get_secret_project(self, fields: dict[str, Any]) -> Project:
        """Return the project that stores pasted values."""
        return self.project  # type: ignore[attr-defined,no-any-return]  # of the project page

    def run_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        pasted = {name: value for name, value in fields.items() if isinstance(value, PastedSecret)}
        names = {field: secret.name for field, secret in pasted.items()}
        action = partial(super().run_action, fields | names)
        if not pasted:
            return action()
        with add_pasted_secrets(self.get_secret_project(fields), pasted, by=self.caller):
            try:
                return call_nested(action)
            except ApprovalRequired as required:
                proposal = required  # committed together with its secrets
        raise proposal


class CredentialFormPage(CredentialAction, FormPage):
    """A page with a single form that takes credentials."""


def offer_secrets[FormT: forms.Form](
    form: FormT, projects: Iterable[Project], *sources: SecretSource
) -> FormT:
    """Offer the projects' stored secrets, and the files of these directories that are bound to them."""
    exposed = ExposedSecret.objects.masked().values("name")
    stored = StoredSecret.objects.active().filter(project__in=projects).exclude(name__in=exposed)
    files = SecretBinding.objects.active().filter(source__in=sources).exclude(name__in=exposed)
    files = files.filter(Q(project__in=projects) | Q(all_projects=True))
    secrets = (
        stored.values_list("name", "project__name")
        .union(files.values_list("name", Value("Mounted file")))
        .order_by("name")[:MAX_SUGGESTIONS]
    )
    for field in form.fields.values():
        if isinstance(field, CredentialField):
            field.offer(secrets)
    return form
