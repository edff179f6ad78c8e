"""The GitHub App settings page. Superusers only."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.urls import reverse

from catalog.access.account_authority import require_superuser
from catalog.errors import NotFound
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from common.forms.outdated import reject_if_outdated
from integrations.github_app.actions.assign import assign_repository, unassign_repository
from integrations.github_app.actions.register import (
    DEFAULT_URL,
    NOT_REGISTERED,
    register_app,
    remove_app,
)
from integrations.github_app.client import format_permissions
from integrations.github_app.diagnosis import REQUIRED_PERMISSIONS, diagnose_app
from integrations.github_app.forms import AppForm, AssignmentForm
from integrations.github_app.grants import GRANT_LABELS, GRANT_PERMISSIONS
from integrations.github_app.models import GitHubApp, RepositoryAssignment, get_webhook_url


class AppPage(Page):
    """``/github-app/``."""

    template_name = "integrations/github_app/app.html"

    def get_success_url(self) -> str:
        return reverse("github_app:app")

    def get_context(self) -> dict[str, Any]:
        require_superuser(self.caller, "manage the GitHub App")
        app = GitHubApp.objects.first()
        assignments = RepositoryAssignment.objects.select_related("project", "connection")
        return {
            "app": app,
            "assignments": paginate(assignments, self.request),
            "webhook_url": get_webhook_url(),
            "permissions": format_permissions(REQUIRED_PERMISSIONS),
            "grants": [
                (grant, GRANT_LABELS[grant], format_permissions(permissions))
                for grant, permissions in GRANT_PERMISSIONS.items()
            ],
            "form": _build_app_form(app),
            "assignment_form": self._build_assignment_form(),
        }

    def _build_assignment_form(self) -> AssignmentForm:
        """``?edit=ID`` fills in an assignment, which is changed by assigning it again."""
        pk = self.request.GET.get("edit", "")
        row = RepositoryAssignment.objects.filter(pk=pk[:18]).first() if pk.isdecimal() else None
        if row is None:
            return AssignmentForm()
        return AssignmentForm(
            initial={
                "repository": row.name,
                "project": row.project.slug,
                "environment_prefix": row.environment_prefix,
                "grants": row.grants,
                "is_edit": True,
            }
        )


class AppAction(PageAction, AppPage):
    """Checks the permission before the form, whose errors would reveal project names."""

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        require_superuser(self.caller, "manage the GitHub App")
        return super().post(request, **kwargs)


class SaveApp(AppAction):
    """``/github-app/save/``."""

    def get_form(self, data: Any = None) -> AppForm:
        return _build_app_form(GitHubApp.objects.first(), data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Saved {register_app(**fields, by=self.caller)}."


class RemoveApp(AppAction):
    """``/github-app/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_app(by=self.caller)
        return "Removed the GitHub App."


class DiagnoseApp(AppAction):
    """``/github-app/test/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        app = GitHubApp.objects.first()
        if app is None:
            raise NotFound(NOT_REGISTERED)
        return self.render_page(checks=diagnose_app(app))


class AssignRepository(AppAction):
    """``/github-app/repositories/``."""

    form_class = AssignmentForm
    form_name = "assignment_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        assignment = assign_repository(**fields, by=self.caller)
        return f"Assigned {assignment} to {assignment.project.name}."


class UnassignRepository(AppAction):
    """``/github-app/repositories/<pk>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        unassign_repository(self.kwargs["pk"], by=self.caller)
        return "Unassigned the repository."


def _build_app_form(app: GitHubApp | None, data: Any = None) -> AppForm:
    initial = {"url": app.url, "app_id": app.app_id} if app else {"url": DEFAULT_URL}
    return reject_if_outdated(AppForm(data, initial=initial))
