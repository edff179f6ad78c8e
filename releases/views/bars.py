"""Pages that quarantine a release or an artifact version. The detail page is in ``portal``."""

from typing import Any

from django import forms
from django.urls import reverse

from catalog.models import ArtifactVersion, Bar
from catalog.permissions import Permission, PortalPermission, allowed_portal, require
from catalog.views.page import FormPage
from releases.actions.bar import bar
from releases.forms.bars import BarForm
from releases.models import Release
from releases.views.artifacts import ArtifactVersionPage
from releases.views.releases import ReleasePage


class _BarPage(FormPage):
    """Base form page that asks for the reason for a quarantine."""

    template_name = "catalog/project_form.html"
    made: Bar | None = None

    @property
    def thing(self) -> Release | ArtifactVersion:
        """The release or artifact version to quarantine."""
        raise NotImplementedError

    @property
    def thing_url(self) -> str:
        """The URL of the subject's page."""
        raise NotImplementedError

    def form(self, data: Any = None) -> forms.Form:
        """Return the form, offering all projects only to users with that permission."""
        everywhere = allowed_portal(self.caller, PortalPermission.BAR_EVERYWHERE)
        return BarForm(data, may_bar_everywhere=everywhere)

    def asked(self, name: str) -> dict[str, Any]:
        """Return the title, introduction and button label of the page."""
        return {
            "title": f"Quarantine {name}",
            "lead": (
                "Stops every change request that contains this content under any name, including "
                "deployments in progress. Content that is already deployed keeps running and is "
                "marked as quarantined."
            ),
            "submit_label": "Quarantine",
            "cancel_url": self.thing_url,
        }

    def act(self, fields: dict[str, Any]) -> str:
        self.made = bar(self.thing, **fields, by=self.caller)
        return f"{self.made.label.capitalize()} is quarantined."

    def back(self) -> str:
        """Redirect to the quarantine, which lists the stopped requests and where the content is deployed."""
        return reverse("portal:bar", args=[self.made.pk]) if self.made else self.thing_url


class BarReleasePage(_BarPage, ReleasePage):
    """``/projects/<slug>/releases/<version>/bar/``."""

    template_name = _BarPage.template_name

    @property
    def thing(self) -> Release:
        return self.release

    @property
    def thing_url(self) -> str:
        return reverse("releases:release", args=[self.project.slug, self.release.version])

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        self.require(Permission.BAR_CONTENT)
        crumbs = [*self.crumbs, (self.release.version, self.thing_url)]
        return {"crumbs": crumbs, **self.asked(f"release {self.release.version}")}


class BarVersionPage(_BarPage, ArtifactVersionPage):
    """``/artifact-versions/<id>/bar/``."""

    template_name = _BarPage.template_name

    @property
    def thing(self) -> ArtifactVersion:
        return self.version

    @property
    def thing_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        project = self.version.artifact.project
        require(Permission.BAR_CONTENT, self.caller, project)
        crumbs = [
            (project.name, reverse("portal:project", args=[project.slug])),
            (str(self.version), self.thing_url),
        ]
        return {"crumbs": crumbs, **self.asked(str(self.version))}
