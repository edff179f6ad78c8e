"""The settings page with an environment's deployment target, connection test and bindings."""

from typing import Any

from django.db.models import QuerySet
from django.urls import reverse

from catalog.models import Environment
from catalog.permissions import Permission
from catalog.views.projects import BaseEnvironmentPage
from deployments.executors.registry import get_executor
from deployments.executors.watching import is_watched
from deployments.models import Target
from deployments.targets.connection_test import is_testable
from deployments.targets.importing.permissions import IMPORT_PERMISSIONS
from deployments.targets.model_offers import list_unbound_model_references
from deployments.targets.unbound_containers import get_unbound_containers
from models_registry.models.alias import ALIAS_EXECUTOR
from models_registry.sync.aliases import get_environment_alias


def get_target_settings_url(environment: Environment) -> str:
    return reverse("deployments:target-settings", args=[environment.project.slug, environment.name])


class BaseTargetPage(BaseEnvironmentPage):
    """Base class for pages that show an environment's target."""

    def get_environment_queryset(self) -> QuerySet[Environment]:
        """Return the visible environments with their targets."""
        environments = super().get_environment_queryset()
        return environments.select_related("target__cluster", "target__last_test").defer(
            "target__last_test__inventory"
        )

    @property
    def target(self) -> Target | None:
        """The environment's deployment target, if it has one."""
        return getattr(self.environment, "target", None)

    @property
    def may_import(self) -> bool:
        """Whether the user can import the target's live state."""
        return (
            self.target is not None
            and is_watched(self.target)
            and self.environment.retired_at is None
            and self.permissions.has(Permission.SUBMIT_CHANGE, self.environment.pk)
            and all(map(self.permissions.has, IMPORT_PERMISSIONS))
        )

    def get_context(self) -> dict[str, Any]:
        target = self.target
        return {
            **super().get_context(),
            "target": target,
            "target_url": get_target_settings_url(self.environment),
            "executor": get_executor(target) if target else None,
            "target_test": getattr(target, "last_test", None),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }


class TargetSettingsPage(BaseTargetPage):
    """``/projects/<slug>/environments/<name>/settings/target/``."""

    template_name = "deployments/target_settings.html"

    def get_context(self) -> dict[str, Any]:
        target = self.target
        if target is None:
            return super().get_context()
        shown = (field for field in get_executor(target).fields if field.is_shown)
        bindings = target.bindings.select_related("artifact") if is_watched(target) else ()
        variables = target.get_model_bindings()
        names = [binding.artifact_name for binding in variables]
        models = {row.name: row for row in self.project.artifacts.filter(name__in=names)}
        has_alias_setting = target.executor != ALIAS_EXECUTOR and any(
            registry.product.has_aliases for registry in self.project.model_registries.all()
        )
        return {
            **super().get_context(),
            "has_alias_setting": has_alias_setting,
            "model_alias": get_environment_alias(self.environment) if has_alias_setting else "",
            "target_fields": [
                (field.label, value) for field in shown if (value := field.display(target))
            ],
            "bindings": [
                *((binding.artifact, binding) for binding in bindings),
                *((models[binding.artifact_name], binding) for binding in variables),
            ],
            "has_bindings": is_watched(target)
            or target.model_bindings
            or get_executor(target).renders,
            "model_offers": list_unbound_model_references(target),
            "bindable": get_unbound_containers(self.environment, target),
            "is_testable": is_testable(target),
            "may_import": self.may_import,
        }

    def get_success_url(self) -> str:
        return get_target_settings_url(self.environment)
