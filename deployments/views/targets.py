"""Pages for an environment's deployment target and bindings."""

from typing import Any

from django.db.models import QuerySet

from catalog.models import Artifact, ArtifactKind
from catalog.permissions import Permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.secrets.models import SecretSource
from catalog.views.page import FormPage, PageAction
from catalog.views.projects import BaseEnvironmentPage
from common.forms.outdated import reject_if_outdated
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.remove_binding import remove_binding
from deployments.actions.request_connection_test import request_connection_test
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.model_values import MODEL_VALUES_FIELD
from deployments.executors.registry import get_executor, target_fields
from deployments.forms import DeploymentTargetForm, WorkloadBindingForm
from deployments.models import Target
from deployments.targets.model_offers import list_unbound_model_references
from deployments.views.target_settings import TargetSettingsPage, get_target_settings_url


class ConnectionTestFragment(TargetSettingsPage):
    """``/projects/<slug>/environments/<name>/target/test/``: the connection test fragment that htmx polls."""

    template_name = "deployments/target_test.html"


class TestConnection(PageAction, TargetSettingsPage):
    """``/projects/<slug>/environments/<name>/target/test/now/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        request_connection_test(self.environment, by=self.caller)
        return "The connection test has started."


class DeploymentTargetFormPage(CredentialFormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/target/``."""

    template_name = "catalog/project_form.html"
    form_class = DeploymentTargetForm

    def get_form(self, data: Any = None) -> DeploymentTargetForm:
        form = reject_if_outdated(DeploymentTargetForm(data, initial=self._get_initial_data()))
        return offer_secrets(form, [self.project], SecretSource.WEBHOOKS)

    def _get_initial_data(self) -> dict[str, Any]:
        target = Target.objects.filter(environment=self.environment).first()
        if target is None:
            return {}
        current = {name: field.of(target) for name, field in target_fields().items()}
        is_default = target.timeout_seconds == get_executor(target).usual_seconds
        common = {
            "executor": target.executor,
            "timeout_seconds": None if is_default else target.timeout_seconds,
        }
        if key := self.request.GET.get("bind"):
            for offer in list_unbound_model_references(target):
                if offer.key == key:
                    name = MODEL_VALUES_FIELD.name
                    current[name] = current[name] | offer.model_values
        return current | common

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": f"Deployment target for {self.environment.name}",
            "lead": (
                "The target is part of the approval statement. Changing it invalidates the "
                "approvals of open change requests."
            ),
            "submit_label": "Save target",
            "cancel_url": get_target_settings_url(self.environment),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        before = Target.objects.filter(environment=self.environment).first()
        if before and before.executor != fields["executor"]:
            given = fields["timeout_seconds"]
            # Do not carry over the previous executor's unchanged timeout: manual deployments need
            # days.
            fields["timeout_seconds"] = None if given == before.timeout_seconds else given
        set_target(self.environment, TargetSpec(**fields), by=self.caller)
        return "The deployment target was saved."

    def get_success_url(self) -> str:
        return get_target_settings_url(self.environment)


class AddWorkloadBindingPage(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/bindings/``."""

    template_name = "catalog/project_form.html"
    form_class = WorkloadBindingForm

    def get_form(self, data: Any = None) -> WorkloadBindingForm:
        """Offer the project's images and models, and prefill the form from the query string."""
        initial = {
            name: value
            for name in WorkloadBindingForm.base_fields
            if (value := self.request.GET.get(name))
        }
        return WorkloadBindingForm(data, artifacts=self._artifacts(), initial=initial)

    def _artifacts(self) -> QuerySet[Artifact]:
        kinds = (ArtifactKind.IMAGE, ArtifactKind.MODEL, ArtifactKind.PROMPT)
        return self.project.artifacts.filter(kind__in=kinds).order_by("name")

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": f"Bind an artifact in {self.environment.name}",
            "lead": (
                "Bind an image to a container, or a model to a container's variable or an InferenceService. "
                "Every image in a release needs a binding."
            ),
            "submit_label": "Save binding",
            "cancel_url": get_target_settings_url(self.environment),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        artifact = self._artifacts().get(pk=fields.pop("artifact"))
        fields_with_defaults = (
            "canary_hold_seconds",
            "serving_mode",
            "security_context",
            "resources",
            "reference",
        )
        given = {
            name: value
            for name, value in fields.items()
            if name not in fields_with_defaults or value not in (None, "")
        }
        binding = add_binding(self.environment, artifact, BindingSpec(**given), by=self.caller)
        return f"{artifact.display_name} was bound to {binding.place}."

    def get_success_url(self) -> str:
        return get_target_settings_url(self.environment)


class RemoveWorkloadBinding(PageAction, TargetSettingsPage):
    """``/projects/<slug>/environments/<name>/bindings/<id>/remove/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_binding(self.environment, self.kwargs["pk"], by=self.caller)
        return "The binding was removed. The workload keeps running its current version."
