"""Pages for model registry settings and sync status."""

from http import HTTPStatus
from typing import Any

from django.conf import settings
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect, render
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Project
from catalog.permissions import Permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.secrets.models import SecretSource
from catalog.views.page import PageAction
from catalog.views.projects import Breadcrumbs, ProjectPage
from common.forms.outdated import reject_if_outdated
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.request_sync import request_sync
from models_registry.forms import ResolveFindingForm
from models_registry.models import Finding, ModelVersion, Registry, Sync, SyncPhase, SyncResult
from models_registry.models.registry import REGISTRY_SETTINGS
from models_registry.models.registry_kind import DEFAULT_KIND, RegistryKind, get_registry_kinds
from models_registry.registry_forms import ModelListForm, NewRegistryForm, RegistryForm
from models_registry.sync.status_tags import get_status_tag_error
from models_registry.sync.webhooks import build_webhook_url
from models_registry.views.models import get_display_findings

LAST_FRAGMENT_STATUS = 286
"""Marks the last fragment, which has no polling trigger."""
_TONES = {
    SyncResult.NEVER: ("neutral", "circle-dashed"),
    SyncResult.SUCCEEDED: ("good", "circle-check"),
    SyncResult.ERRORED: ("unknown", "help-octagon"),
    SyncResult.REFUSED: ("bad", "ban"),
}


class RegistryListPage(ProjectPage):
    """``/projects/<slug>/model-registries/``."""

    template_name = "models_registry/registries.html"

    def get_context(self) -> dict[str, Any]:
        return {
            **super().get_context(),
            "registries": Registry.objects.filter(project=self.project).select_related("sync"),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }


class BaseRegistryKindPage(ProjectPage):
    """Base class for pages about a registry that is not saved yet."""

    @cached_property
    def product(self) -> RegistryKind:
        """The kind that ``?kind=`` selects."""
        product = get_registry_kinds().get(self.request.GET.get("kind", DEFAULT_KIND))
        if product is None:
            raise Http404
        return product


class ModelListFragment(BaseRegistryKindPage):
    """``/projects/<slug>/model-registries/models/``: the models that a registry form offers."""

    http_method_names = ("post",)

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.require_permission(Permission.MANAGE_PROJECT)
        if not self.product.lists_models:
            raise Http404
        form = ModelListForm(request.POST, project=self.project, product=self.product)
        context = offer_secrets(form, [self.project], SecretSource.MLFLOW).get_list_context()
        return render(request, "models_registry/model_options.html", context)


class NewRegistryPage(CredentialFormPage, BaseRegistryKindPage):
    """``/projects/<slug>/new-model-registry/``."""

    template_name = "models_registry/new_registry.html"
    form_class = NewRegistryForm

    def get_form(self, data: Any = None) -> NewRegistryForm:
        self.require_permission(Permission.MANAGE_PROJECT)
        form = NewRegistryForm(data, project=self.project, product=self.product)
        return offer_secrets(form, [self.project], SecretSource.MLFLOW)

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": "New model registry",
            "lead": f"Import models from {self.product.label} as project artifacts.",
            "tabs": [
                {"label": kind.label, "url": f"?kind={name}", "is_current": kind is self.product}
                for name, kind in get_registry_kinds().items()
            ],
            "submit_label": "Add registry",
            "cancel_url": reverse("models_registry:registries", args=[self.project.slug]),
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        name = fields.pop("name")
        registry = create_registry(
            self.project, name, RegistrySpec(**fields), kind=self.product.name, by=self.caller
        )
        return redirect("models_registry:registry", registry.pk)


class RegistryPage(ProjectPage):
    """``/model-registries/<id>/``."""

    template_name = "models_registry/registry.html"

    @cached_property
    def registry(self) -> Registry:
        visible = Registry.objects.visible_to(self.caller).select_related("project", "sync")
        return get_object_or_404(visible, pk=self.kwargs["pk"])

    @cached_property
    def project(self) -> Project:
        return self.registry.project

    @property
    def crumbs(self) -> Breadcrumbs:
        url = reverse("models_registry:registries", args=[self.project.slug])
        return [*super().crumbs, ("Model registries", url)]

    def get_context(self) -> dict[str, Any]:
        """Add the registry's settings, sync status and findings."""
        registry = self.registry
        return {
            **super().get_context(),
            **get_sync_context(registry),
            "tag_error": get_status_tag_error(registry),
            "webhook_url": build_webhook_url(registry, settings.PUBLIC_URL),
            "findings": [
                (finding, ResolveFindingForm(finding))
                for finding in get_display_findings(
                    Finding.objects.filter(model__registry=registry)
                )
            ],
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
            "may_settle": self.permissions.has(Permission.MANAGE_PROJECT),
        }


class SyncStatusFragment(RegistryPage):
    """``/model-registries/<id>/live/``: the sync status fragment, polled during a sync."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        context = get_sync_context(self.registry)
        status = HTTPStatus.OK if context["is_busy"] else LAST_FRAGMENT_STATUS
        return render(request, "models_registry/sync_status.html", context, status=status)


class SyncRegistryNow(PageAction, RegistryPage):
    """``/model-registries/<id>/sync/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        request_sync(self.registry, by=self.caller)
        return "Sync started."

    def get_success_url(self) -> str:
        return reverse("models_registry:registry", args=[self.registry.pk])


class EditRegistryPage(CredentialFormPage, RegistryPage):
    """``/model-registries/<id>/edit/``."""

    template_name = "catalog/project_form.html"
    form_class = RegistryForm

    def get_form(self, data: Any = None) -> RegistryForm:
        self.require_permission(Permission.MANAGE_PROJECT)
        form = RegistryForm(
            data,
            project=self.project,
            product=self.registry.product,
            initial={name: getattr(self.registry, name) for name in REGISTRY_SETTINGS},
        )
        return offer_secrets(reject_if_outdated(form), [self.project], SecretSource.MLFLOW)

    def get_context(self) -> dict[str, Any]:
        self.require_permission(Permission.MANAGE_PROJECT)
        return {
            **super().get_context(),
            "title": f"Registry {self.registry.name}",
            "lead": "Changing these settings does not remove imported models.",
            "submit_label": "Save",
            "cancel_url": self.get_success_url(),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        change_registry(self.registry, RegistrySpec(**fields), by=self.caller)
        return "Registry saved."

    def get_success_url(self) -> str:
        return reverse("models_registry:registry", args=[self.registry.pk])


def get_sync_context(registry: Registry) -> dict[str, Any]:
    """Return the template context for the sync status."""
    sync: Sync = registry.sync
    waiting = ModelVersion.objects.filter(
        model__registry=registry, intake="waiting", gone_at=None
    ).count()
    tone, icon = _TONES[SyncResult(sync.result)]
    return {
        "registry": registry,
        "sync": sync,
        "is_busy": sync.is_running or bool(waiting) or sync.result == SyncResult.NEVER,
        "phase": SyncPhase(sync.phase).label if sync.is_running else "",
        "waiting": waiting,
        "tone": tone,
        "icon": icon,
    }
