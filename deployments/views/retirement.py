"""Pages to retire, reinstate and rename environments, to retire artifacts, and to archive projects."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.forms.projects import ArchiveReasonForm, RenameForm
from catalog.permissions import Permission
from catalog.views.page import FormPage, PageAction
from catalog.views.projects import BaseEnvironmentPage, EnvironmentSettingsPage, ProjectSettingsPage
from deployments.actions.archive_project import archive_project
from deployments.actions.reinstate_environment import reinstate_environment
from deployments.actions.rename_environment import rename_environment
from deployments.actions.retire_artifact import retire_artifact
from deployments.actions.retire_environment import retire_environment
from deployments.actions.unarchive_project import unarchive_project
from deployments.forms import RetireArtifactForm
from deployments.live_state.deployed_versions import get_deployed_state


class RetireEnvironment(EnvironmentSettingsPage):
    """``/projects/<slug>/environments/<name>/retire/``."""

    form_name = "closing_form"
    banner_statuses = PageAction.banner_statuses

    def get_form(self, data: Any = None) -> ArchiveReasonForm:  # type: ignore[override]  # a second form on the settings page
        return ArchiveReasonForm(data)

    def get_context(self) -> dict[str, Any]:
        return {**super().get_context(), "form": EnvironmentSettingsPage.get_form(self)}

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the settings page."""
        return redirect("catalog:environment-settings", self.project.slug, self.environment.name)

    def perform_action(self, fields: dict[str, Any]) -> str:
        retire_environment(self.environment, **fields, by=self.caller)
        return f"{self.environment.name} was retired. Its history is kept."


class ReinstateEnvironment(RetireEnvironment):
    """``/projects/<slug>/environments/<name>/reinstate/``."""

    def get_form(self, data: Any = None) -> None:  # type: ignore[override]  # no input is needed
        """Return no form, because the action needs no input."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        reinstate_environment(self.environment, by=self.caller)
        return f"{self.environment.name} was restored."


class RenameEnvironment(RetireEnvironment):
    """``/projects/<slug>/environments/<name>/rename/``."""

    form_name = "rename_form"

    def get_form(self, data: Any = None) -> RenameForm:  # type: ignore[override]  # a different form class
        return RenameForm(data, auto_id="id_rename_%s")

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Rename the environment, which changes its URL."""
        self.environment.name = rename_environment(self.environment, **fields, by=self.caller).name
        return f"The environment was renamed to {self.environment.name}."


class RetireArtifactPage(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/retire-artifact/``."""

    template_name = "catalog/project_form.html"

    def get_form(self, data: Any = None) -> RetireArtifactForm:
        return RetireArtifactForm(data, get_deployed_state(self.environment.pk))

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        review = " A second person must approve this." if self.environment.protected else ""
        return {
            **super().get_context(),
            "title": f"Retire an artifact from {self.environment.name}",
            "lead": (
                "The artifact is no longer listed as deployed, and its history stays. Gatehouse stops "
                f"nothing: if the artifact is still observed, that is drift.{review}"
            ),
            "submit_label": "Retire artifact",
            "cancel_url": self.environment_url,
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        retirement = retire_artifact(self.environment, **fields, by=self.caller)
        return f"{retirement.artifact.display_name} was retired from {self.environment.name}."

    def get_success_url(self) -> str:
        return self.environment_url


class ArchiveProject(ProjectSettingsPage):
    """``/projects/<slug>/archive/``."""

    form_name = "closing_form"
    banner_statuses = PageAction.banner_statuses

    def get_form(self, data: Any = None) -> ArchiveReasonForm:  # type: ignore[override]  # a second form on the settings page
        return ArchiveReasonForm(data)

    def get_context(self) -> dict[str, Any]:
        return {**super().get_context(), "form": ProjectSettingsPage.get_form(self)}

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the settings page."""
        return redirect("catalog:project-settings", self.project.slug)

    def perform_action(self, fields: dict[str, Any]) -> str:
        archive_project(self.project, **fields, by=self.caller)
        return f"{self.project.name} was archived and is now read-only."


class UnarchiveProject(ArchiveProject):
    """``/projects/<slug>/unarchive/``."""

    def get_form(self, data: Any = None) -> None:  # type: ignore[override]  # no input is needed
        """Return no form, because the action needs no input."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        unarchive_project(self.project, by=self.caller)
        return f"{self.project.name} was unarchived."
