"""The Secrets page, where administrators review and change bindings."""

from typing import Any

from django import forms
from django.urls import reverse

from catalog.access.account_authority import require_superuser
from catalog.models import Project
from catalog.secrets.actions import (
    MANAGE_BINDINGS_ACTION,
    create_secret_binding,
    revoke_secret_binding,
)
from catalog.secrets.exposed.masking import exposed_names
from catalog.secrets.fields import SecretNameField
from catalog.secrets.models import SecretBinding, SecretSource
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from common.secret_names import mask_name


class SecretBindingForm(forms.Form):
    """A new binding."""

    name = SecretNameField(label="File name")
    source = forms.ChoiceField(label="Directory", choices=SecretSource.choices)
    project = forms.ModelChoiceField(
        Project.objects.all(),
        required=False,
        empty_label="None",
        help_text="Without a project, only organization-wide subscriptions can use the secret.",
    )
    all_projects = forms.BooleanField(label="Allow all projects", required=False)
    host = forms.CharField(
        max_length=253,
        required=False,
        help_text="For example api.github.com. Leave empty for chat webhook URLs and for the signing "
        "keys of targets, triggers and gates.",
    )


class SecretBindingsPage(Page):
    """``/secrets/``."""

    template_name = "catalog/secrets/bindings.html"

    def get_context(self) -> dict[str, Any]:
        """List the active bindings, newest first."""
        require_superuser(self.caller, MANAGE_BINDINGS_ACTION)
        bindings = SecretBinding.objects.active().select_related("project", "created_by")
        if name := self.request.GET.get("name", "").replace("\0", ""):
            bindings = bindings.filter(name__in=exposed_names.unmask(name))
        return {
            "bindings": paginate(bindings, self.request, descending=True),
            "name": mask_name(name),
            "form": SecretBindingForm(initial={"name": mask_name(name)}),
        }

    def get_success_url(self) -> str:
        return reverse("secrets:bindings")


class CreateSecretBinding(PageAction, SecretBindingsPage):
    """``/secrets/bind/``."""

    form_class = SecretBindingForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Bound {create_secret_binding(**fields, by=self.caller)}."


class RevokeSecretBinding(PageAction, SecretBindingsPage):
    """``/secrets/<pk>/revoke/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Revoked {revoke_secret_binding(self.kwargs['pk'], by=self.caller)}."
