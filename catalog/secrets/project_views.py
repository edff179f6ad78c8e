"""A project's Secrets page, where its administrators add, rotate and delete secrets."""

from typing import Any

from django import forms
from django.http import Http404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.permissions import Permission
from catalog.secrets.actions import delete_secret, set_secret
from catalog.secrets.expiry import set_secret_expiry
from catalog.secrets.exposed.actions import get_exposures_to_resolve
from catalog.secrets.exposed.masking import exposed_names
from catalog.secrets.forms import NewSecretForm, RotateSecretForm
from catalog.secrets.models import StoredSecret
from catalog.secrets.uses import find_secret_uses
from catalog.views.page import FormPage, PageAction
from catalog.views.pagination import paginate
from catalog.views.projects import Breadcrumbs, ProjectPage
from common.forms.outdated import reject_if_outdated


class _BaseSecretsPage(ProjectPage):
    template_name = "catalog/secrets/project.html"

    def get_success_url(self) -> str:
        return reverse("secrets:project", args=[self.project.slug])


class _SecretList(_BaseSecretsPage):
    def get_context(self) -> dict[str, Any]:
        secrets = StoredSecret.objects.active().filter(project=self.project)
        page = paginate(secrets.select_related("updated_by"), self.request, key="name")
        uses = find_secret_uses(self.project) if page.rows else {}
        return {
            **super().get_context(),
            "shown": page,
            "secrets": [
                (secret, sorted({use.title for use in uses.get(secret.name, ())}))
                for secret in page.rows
            ],
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
            "has_exposed": get_exposures_to_resolve(self.caller).filter(project=self.project),
            "form": NewSecretForm(),
        }


class SecretsPage(FormPage, _SecretList):
    """``/projects/<slug>/secrets/``."""

    form_class = NewSecretForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        secret, _ = set_secret(self.project, **fields, replace=False, by=self.caller)
        return f"Added the secret {secret}."


class DeleteSecret(PageAction, _SecretList):
    """``/projects/<slug>/secrets/<name>/delete/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        delete_secret(self.project, self.kwargs["name"], by=self.caller)
        return f"Deleted the secret {self.kwargs['name']}."


class RotateSecretPage(FormPage, _BaseSecretsPage):
    """``/projects/<slug>/secrets/<name>/rotate/``."""

    template_name = "catalog/project_form.html"

    @cached_property
    def secret(self) -> StoredSecret:
        secrets = StoredSecret.objects.active().filter(project=self.project)
        secret = secrets.filter(name__in=exposed_names.unmask(self.kwargs["name"])).first()
        if secret is None:
            raise Http404("This secret does not exist.")
        return secret

    @property
    def crumbs(self) -> Breadcrumbs:
        return [*super().crumbs, ("Secrets", self.get_success_url())]

    def get_form(self, data: Any = None) -> forms.Form:
        current = (self.secret.version, self.secret.expires_at)
        return reject_if_outdated(RotateSecretForm(self.secret, data), secret=current)

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        expiry = self.secret.describe_expiry()
        return {
            **super().get_context(),
            "title": f"Rotate {self.secret}",
            "lead": (f"The current value {expiry}. " if expiry else "")
            + "Integrations use the new value from their next request. To change only the hosts, "
            "enter the current value again. To set only the expiry, leave the value empty.",
            "submit_label": "Rotate secret",
            "cancel_url": self.get_success_url(),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        if not fields["value"]:
            set_secret_expiry(self.secret, fields["expires_at"], by=self.caller)
            return f"Saved the expiry of {self.secret}."
        set_secret(self.project, name=self.secret.name, **fields, by=self.caller)
        return f"Rotated the secret {self.secret}."
