"""The page that lists, adds and removes a project's repositories."""

from typing import Any, ClassVar

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.permissions import Permission
from catalog.views.page import FormPage
from catalog.views.projects import ProjectPage
from integrations.forges.actions.forget_repository import forget_repository
from integrations.forges.actions.name_repository import name_repository
from integrations.forges.forms import RepositoryForm
from integrations.forges.registry import known_forges


class RepositoriesPage(FormPage, ProjectPage):
    """``/projects/<slug>/repositories/``."""

    template_name = "forges/repositories.html"
    form_class: ClassVar[type[forms.Form] | None] = RepositoryForm

    def context(self) -> dict[str, Any]:
        """List the repositories with their connection status."""
        providers = known_forges()
        repositories = list(self.project.repositories.standing())
        return {
            **super().context(),
            "repositories": [
                (repository, providers[repository.forge].title) for repository in repositories
            ],
            "is_asking": any(
                not repository.looked_at and not repository.trouble for repository in repositories
            ),
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
        }

    def act(self, fields: dict[str, Any]) -> str:
        repository = name_repository(self.project, **fields, by=self.caller)
        return f"Added {repository}. Checking access to {known_forges()[repository.forge].title}."

    def back(self) -> str:
        return reverse("forges:repositories", args=[self.project.slug])


class ForgetRepository(RepositoriesPage):
    """``/projects/<slug>/repositories/<pk>/forget/``."""

    form_class = None

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect users who arrive here after signing in again."""
        return redirect(self.back())

    def act(self, fields: dict[str, Any]) -> str:
        forget_repository(self.kwargs["pk"], by=self.caller)
        return "Repository removed."
