"""The page that lists, adds and removes a project's repositories."""

from typing import Any, ClassVar

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse

from catalog.errors import InvalidInput
from catalog.permissions import Permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.secrets.models import SecretSource
from catalog.views.projects import ProjectPage
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.actions.set_release_branches import set_release_branches
from integrations.git_providers.forms import ReleaseBranchesForm, RepositoryForm
from integrations.git_providers.pending_branches import find_pending_branch_changes
from integrations.git_providers.registry import get_git_providers


class RepositoriesPage(CredentialFormPage, ProjectPage):
    """``/projects/<slug>/repositories/``."""

    template_name = "integrations/repositories.html"
    form_class: ClassVar[type[forms.Form] | None] = RepositoryForm

    def get_form(self, data: Any = None) -> forms.Form | None:
        form = super().get_form(data)
        return form and offer_secrets(form, [self.project], SecretSource.NOTIFICATIONS)

    def get_context(self) -> dict[str, Any]:
        """List the repositories with their connection status."""
        providers = get_git_providers()
        repositories = list(self.project.repositories.active().with_confirmation())
        pending = find_pending_branch_changes(self.project.pk) if repositories else {}
        return {
            **super().get_context(),
            "repositories": [
                (
                    repository,
                    providers[repository.forge].title,
                    pending.get(repository.pk),
                    ReleaseBranchesForm.for_repository(repository),
                )
                for repository in repositories
            ],
            "is_asking": any(
                not repository.looked_at and not repository.trouble for repository in repositories
            ),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        repository = add_repository(self.project, **fields, by=self.caller)
        return (
            f"Added {repository}. Checking access to {get_git_providers()[repository.forge].title}."
        )

    def get_success_url(self) -> str:
        return reverse("forges:repositories", args=[self.project.slug])


class RepositoryAction(RepositoriesPage):
    """An action on one row. Errors appear as a banner."""

    form_class = None

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect users who arrive here after signing in again."""
        return redirect(self.get_success_url())


class SetReleaseBranchesAction(RepositoryAction):
    """``/projects/<slug>/repositories/<pk>/branches/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        repository = get_object_or_404(self.project.repositories, pk=self.kwargs["pk"])
        form = ReleaseBranchesForm.for_repository(repository, self.request.POST)
        for errors in form.errors.values():
            raise InvalidInput(str(errors[0]))
        names = form.cleaned_data["release_branches"]
        set_release_branches(repository.pk, release_branches=names, by=self.caller)
        return "Release branches saved."


class RemoveRepositoryAction(RepositoryAction):
    """``/projects/<slug>/repositories/<pk>/forget/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_repository(self.kwargs["pk"], by=self.caller)
        return "Repository removed."
