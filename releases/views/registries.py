"""Pages for a project's OCI registries, and the import of an image's attachments."""

from typing import Any, ClassVar

from django import forms
from django.contrib import messages
from django.db.models import OuterRef, Subquery
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.artifacts.registries import get_identity_grants
from catalog.models import ImageCheck
from catalog.permissions import Permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.views.page import PageAction
from catalog.views.projects import ProjectPage
from releases.actions.import_attachments import import_attachments
from releases.actions.remove_oci_registry import remove_oci_registry
from releases.actions.set_oci_registry import set_oci_registry
from releases.forms.registries import RegistryForm
from releases.views.artifacts import ArtifactVersionPage


class RegistriesPage(CredentialFormPage, ProjectPage):
    """``/projects/<slug>/oci-registries/``."""

    template_name = "releases/registries.html"
    form_class: ClassVar[type[forms.Form] | None] = RegistryForm

    def get_form(self, data: Any = None) -> forms.Form | None:
        form = super().get_form(data)
        return form and offer_secrets(form, [self.project])

    def get_context(self) -> dict[str, Any]:
        """List the registries with their latest image check."""
        latest = ImageCheck.objects.filter(registry=OuterRef("pk")).order_by("-checked_at")[:1]
        registries = self.project.oci_registries.active().annotate(
            **{name: Subquery(latest.values(name)) for name in ("result", "message", "checked_at")}
        )
        return {
            **super().get_context(),
            "registries": [(registry, get_identity_grants(registry)) for registry in registries],
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        registry, is_new = set_oci_registry(self.project, **fields, by=self.caller)
        return f"{'Added' if is_new else 'Updated'} {registry}."

    def get_success_url(self) -> str:
        return reverse("releases:registries", args=[self.project.slug])


class RemoveRegistry(RegistriesPage):
    """``/projects/<slug>/oci-registries/<pk>/remove/``."""

    form_class = None

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect users who arrive here after signing in again."""
        return redirect(self.get_success_url())

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_oci_registry(self.project, self.kwargs["pk"], by=self.caller)
        return "Registry removed."


class ImportAttachments(PageAction, ArtifactVersionPage):
    """``/artifact-versions/<id>/attachments/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        results = import_attachments(self.version, by=self.caller)
        summary = " ".join(result.message for result in results)
        messages.info(self.request, summary or "The image has no attachments.")
        return redirect(self.get_success_url())

    def get_success_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])
