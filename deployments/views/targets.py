"""How an environment is reached, and which artifact runs where in it."""

from typing import Any

from django.db.models import QuerySet

from catalog.models import Artifact, ArtifactKind
from catalog.permissions import Permission
from catalog.views.page import FormPage, PageAction
from catalog.views.projects import EnvironmentPart
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.ask_target import ask_target
from deployments.actions.remove_binding import remove_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.registry import executor_of, target_fields
from deployments.forms import BindingForm, TargetForm
from deployments.models import Target
from deployments.views.environments import EnvironmentPage


class TestedLive(EnvironmentPage):
    """``/projects/<slug>/environments/<name>/target/test/``: what came of the test, for htmx."""

    template_name = "deployments/target_test.html"

    def context(self) -> dict[str, Any]:
        """Return what that part needs."""
        return {
            "project": self.project,
            "environment": self.environment,
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
            **self._reached(),
        }


class AskTarget(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/target/test/now/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Let a worker test it."""
        ask_target(self.environment, by=self.caller)
        return "The target is being tested."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url


class SetTarget(FormPage, EnvironmentPart):
    """``/projects/<slug>/environments/<name>/target/``."""

    template_name = "catalog/project_form.html"
    form_class = TargetForm

    def form(self, data: Any = None) -> TargetForm:
        """Begin with what is there."""
        target = Target.objects.filter(environment=self.environment).first()
        if target is None:
            return TargetForm(data)
        there = {name: field.of(target) for name, field in target_fields().items()}
        usual = target.timeout_seconds == executor_of(target).usual_seconds
        common = {
            "executor": target.executor,
            "timeout_seconds": None if usual else target.timeout_seconds,
        }
        return TargetForm(data, initial=there | common)

    def context(self) -> dict[str, Any]:
        """Show the form."""
        self.require(Permission.MANAGE_PROJECT)
        return {
            **super().context(),
            "title": f"How {self.environment.name} is reached",
            "lead": "Part of what people sign: changing it voids the approvals of open change requests.",
            "submit_label": "Save the target",
            "cancel_url": self.environment_url,
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Set it."""
        before = Target.objects.filter(environment=self.environment).first()
        if before and before.executor != fields["executor"]:
            given = fields["timeout_seconds"]
            # The other executor's limit, which stood there and nobody touched: people need days.
            fields["timeout_seconds"] = None if given == before.timeout_seconds else given
        set_target(self.environment, TargetSpec(**fields), by=self.caller)
        return "The target is set. Whether the portal can work there is being tested."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url


class AddBinding(FormPage, EnvironmentPart):
    """``/projects/<slug>/environments/<name>/bindings/``."""

    template_name = "catalog/project_form.html"
    form_class = BindingForm

    def form(self, data: Any = None) -> BindingForm:
        """Offer the project's images and models."""
        wish = {
            name: said for name in BindingForm.base_fields if (said := self.request.GET.get(name))
        }
        return BindingForm(data, artifacts=self._artifacts(), initial=wish)

    def _artifacts(self) -> "QuerySet[Artifact]":
        kinds = (ArtifactKind.IMAGE, ArtifactKind.MODEL)
        return self.project.artifacts.filter(kind__in=kinds).order_by("name")

    def context(self) -> dict[str, Any]:
        """Show the form."""
        self.require(Permission.MANAGE_PROJECT)
        return {
            **super().context(),
            "title": f"Bind an artifact in {self.environment.name}",
            "lead": "Which container runs an image, or which InferenceService serves a model. Every image of "
            "a release needs one.",
            "submit_label": "Bind it",
            "cancel_url": self.environment_url,
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Bind it."""
        artifact = self._artifacts().get(pk=fields.pop("artifact"))
        usual = ("canary_hold_seconds", "serving_mode", "security_context")
        given = {
            name: value
            for name, value in fields.items()
            if name not in usual or value not in (None, "")
        }
        binding = add_binding(self.environment, artifact, BindingSpec(**given), by=self.caller)
        return f"{artifact.name} runs in {binding.place} from now on."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url


class RemoveBinding(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/bindings/<id>/remove/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Unbind it."""
        remove_binding(self.environment, self.kwargs["pk"], by=self.caller)
        return "The binding is gone. What the container runs, it runs on."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url
