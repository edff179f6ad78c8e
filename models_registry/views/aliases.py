"""The page on which an environment's model alias is chosen."""

from typing import Any

from django.urls import reverse

from catalog.permissions import Permission
from catalog.views.page import FormPage
from catalog.views.projects import BaseEnvironmentPage
from common.forms.outdated import reject_if_outdated
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.forms import AliasForm
from models_registry.sync.aliases import get_environment_alias


class ModelAliasPage(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/model-alias/``."""

    template_name = "catalog/project_form.html"

    def get_form(self, data: Any = None) -> AliasForm:
        return reject_if_outdated(
            AliasForm(data, initial={"alias": get_environment_alias(self.environment)})
        )

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": "Model alias",
            "lead": f"After each deployment to {self.environment.name}, Gatehouse sets this alias "
            "on the deployed versions in the model registry.",
            "submit_label": "Save alias",
            "cancel_url": self.get_success_url(),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        set_environment_alias(self.environment, fields["alias"], by=self.caller)
        return "Alias saved."

    def get_success_url(self) -> str:
        return reverse(
            "deployments:target-settings", args=[self.project.slug, self.environment.name]
        )
