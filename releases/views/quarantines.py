"""Pages that quarantine a release or an artifact version. The detail page is in ``portal``."""

from typing import Any

from django import forms
from django.urls import reverse

from catalog.models import ArtifactVersion, Bar
from catalog.permissions import (
    GlobalPermission,
    Permission,
    has_global_permission,
    require_permission,
)
from catalog.views.page import FormPage
from releases.actions.add_quarantine import add_quarantine
from releases.forms.quarantines import QuarantineForm
from releases.models import Release
from releases.views.artifacts import ArtifactVersionPage
from releases.views.releases import ReleasePage


class _QuarantineFormPage(FormPage):
    """Base form page that asks for the reason for a quarantine."""

    template_name = "catalog/project_form.html"
    created_quarantine: Bar | None = None

    @property
    def subject(self) -> Release | ArtifactVersion:
        raise NotImplementedError

    @property
    def subject_url(self) -> str:
        raise NotImplementedError

    def get_form(self, data: Any = None) -> forms.Form:
        """Return the form, offering all projects only to users with that permission."""
        everywhere = has_global_permission(self.caller, GlobalPermission.QUARANTINE_GLOBALLY)
        return QuarantineForm(data, can_quarantine_everywhere=everywhere)

    def get_form_context(self, name: str) -> dict[str, Any]:
        """Return the title, introduction and button label of the page."""
        return {
            "title": f"Quarantine {name}",
            "lead": (
                "Stops every change request that contains this content under any name, including "
                "deployments in progress. Content that is already deployed keeps running and is "
                "marked as quarantined."
            ),
            "submit_label": "Quarantine",
            "cancel_url": self.subject_url,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        self.created_quarantine = add_quarantine(self.subject, **fields, by=self.caller)
        return f"{self.created_quarantine.label.capitalize()} is quarantined."

    def get_success_url(self) -> str:
        """Redirect to the quarantine, which lists the stopped requests and where the content is deployed."""
        return (
            reverse("portal:bar", args=[self.created_quarantine.pk])
            if self.created_quarantine
            else self.subject_url
        )


class QuarantineReleasePage(_QuarantineFormPage, ReleasePage):
    """``/projects/<slug>/releases/<version>/bar/``."""

    template_name = _QuarantineFormPage.template_name

    @property
    def subject(self) -> Release:
        return self.release

    @property
    def subject_url(self) -> str:
        return reverse("releases:release", args=[self.project.slug, self.release.version])

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        self.require_permission(Permission.ADD_QUARANTINE)
        crumbs = [*self.crumbs, (self.release.version, self.subject_url)]
        return {"crumbs": crumbs, **self.get_form_context(f"release {self.release.version}")}


class QuarantineVersionPage(_QuarantineFormPage, ArtifactVersionPage):
    """``/artifact-versions/<id>/bar/``."""

    template_name = _QuarantineFormPage.template_name

    @property
    def subject(self) -> ArtifactVersion:
        return self.version

    @property
    def subject_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        project = self.version.artifact.project
        require_permission(Permission.ADD_QUARANTINE, self.caller, project)
        crumbs = [
            (project.name, reverse("portal:project", args=[project.slug])),
            (str(self.version), self.subject_url),
        ]
        return {"crumbs": crumbs, **self.get_form_context(str(self.version))}
