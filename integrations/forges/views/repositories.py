"""The page of a project's repositories."""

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
        """List them with how their forges answer."""
        known = known_forges()
        standing = list(self.project.repositories.standing())
        return {
            **super().context(),
            "repositories": [(each, known[each.forge].title) for each in standing],
            "is_asking": any(not each.looked_at and not each.trouble for each in standing),
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Name it."""
        named = name_repository(self.project, **fields, by=self.caller)
        return f"{known_forges()[named.forge].title} is being asked for {named}."

    def back(self) -> str:
        """Return this page."""
        return reverse("forges:repositories", args=[self.project.slug])


class ForgetRepository(RepositoriesPage):
    """``/projects/<slug>/repositories/<pk>/forget/``."""

    form_class = None

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Lead whoever signed in again on the way here to the page itself."""
        return redirect(self.back())

    def act(self, fields: dict[str, Any]) -> str:
        """Forget it."""
        forget_repository(self.kwargs["pk"], by=self.caller)
        return "The repository is no longer asked."
