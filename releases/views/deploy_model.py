"""The Deploy button on a model version's page."""

from typing import Any

from django.http import HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.errors import AlreadyExists, InvalidInput, InvalidState
from catalog.models import Environment
from catalog.permissions import Permission, require_permission
from catalog.views.page import PageAction
from models_registry.views.models import ModelVersionPage
from releases.actions.release_version import find_own_release, release_version
from releases.actions.submit import submit


class DeployModelVersion(PageAction, ModelVersionPage):
    """``/model-versions/<id>/deploy/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit a change request for the version's release, or open the one that exists."""
        environment, version = self._get_environment(), self.version.artifact_version
        require_permission(Permission.SUBMIT_CHANGE, self.caller, environment)
        if version is None:
            raise InvalidState(f"Cannot deploy {self.version} until its import is complete.")
        release = find_own_release(version) or release_version(version, by=self.caller)
        try:
            number = submit(release, environment, by=self.caller).number
        except AlreadyExists as error:
            return redirect("portal:change-request", error.extra["change_request"])
        return redirect("portal:change-request", number)

    def get_success_url(self) -> str:
        return reverse("models_registry:version", args=[self.version.pk])

    def _get_environment(self) -> Environment:
        for environment in self.version.model.registry.project.environments.in_use():
            if self.request.POST.get("environment") in environment.names:
                return environment
        raise InvalidInput("The environment is no longer available. Select another one.")
