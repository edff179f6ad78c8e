"""Model list, model detail and model version pages."""

from collections.abc import Callable
from typing import Any, Final

from django.db.models import Max, Q, QuerySet
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.project_permissions import get_project_permissions
from catalog.models import User
from catalog.permissions import Permission
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from catalog.views.projects import ProjectPage
from models_registry.actions.request_metric_refresh import request_metric_refresh
from models_registry.actions.resolve_finding import resolve_model_finding
from models_registry.actions.vouch import vouch_for_version
from models_registry.display.sections import get_version_sections
from models_registry.forms import ModelFilter, ResolveFindingForm, RetrainingRequestForm
from models_registry.inventory.hooks import MODEL_OVERVIEW
from models_registry.inventory.models import InventoryModel
from models_registry.models import (
    Finding,
    FindingState,
    ModelVersion,
    RegisteredModel,
    Registry,
    Voucher,
)
from models_registry.models.finding import count_open_findings
from models_registry.models.registered_model import without_internal_tags
from models_registry.retraining.display import build_retraining_summary
from models_registry.sync.aliases import describe_pending_aliases
from models_registry.sync.status_tags import without_status_tags
from models_registry.sync.vouchers import list_vouchers
from models_registry.views.metrics import build_metrics_context

PAGE_SIZE: Final = 25
MAX_FINDINGS: Final = 30
Breadcrumbs = list[tuple[str, str]]


class ModelsPage(ProjectPage):
    """``/projects/<slug>/models/``."""

    template_name = "models_registry/models.html"
    tab = "models_registry:models"

    def get_context(self) -> dict[str, Any]:
        """List the models and the sync status of their registries."""
        filter_form = ModelFilter(self.request.GET or None)
        models = RegisteredModel.objects.filter(registry__project=self.project)
        if filter_form.is_bound and filter_form.is_valid() and filter_form.cleaned_data["q"]:
            models = models.filter(name__istartswith=filter_form.cleaned_data["q"])
        annotated = models.select_related("registry", "artifact").annotate(
            newest=Max("versions__number"),
            open_findings=count_open_findings(),
        )
        registries = Registry.objects.filter(project=self.project).select_related("sync")
        return {
            **super().get_context(),
            "shown": paginate(annotated, self.request, size=PAGE_SIZE),
            "filter": filter_form,
            "registries": list(registries),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }


class ModelPage(Page):
    """``/models/<id>/``."""

    template_name = "models_registry/model.html"

    @cached_property
    def model(self) -> RegisteredModel:
        visible = RegisteredModel.objects.visible_to(self.caller)
        related = visible.select_related("registry__project", "artifact__inventory_model")
        return get_object_or_404(related, pk=self.kwargs["pk"])

    @property
    def record(self) -> InventoryModel | None:
        """The model's inventory record. A model that an older release synced may have none yet."""
        return getattr(self.model.artifact, "inventory_model", None)

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the model's page in the inventory."""
        if self.record is None:
            return self.render_page()
        return redirect(
            f"{self.record.get_absolute_url()}?{request.GET.urlencode()}".removesuffix("?")
        )

    def get_context(self) -> dict[str, Any]:
        """Return the whole page, so that an action can show its errors there."""
        return {
            "project": self.model.registry.project,
            "crumbs": [("Models", reverse("portal:models"))],
            **build_registry_context(self.model, self.request, self.caller, self.get_resolve_form),
            **(MODEL_OVERVIEW.load()(self.record, self.caller) if self.record else {}),
        }

    def get_resolve_form(self, finding: Finding) -> ResolveFindingForm:
        return ResolveFindingForm(finding)


class ResolveFindingPage(PageAction, ModelPage):
    """``/model-findings/<id>/settle/``: on the page of the finding's model."""

    @cached_property
    def finding(self) -> Finding:
        visible = Finding.objects.for_models().visible_to(self.caller)
        related = visible.select_related("model__registry__project", "model__artifact")
        return get_object_or_404(related, pk=self.kwargs["pk"])

    @cached_property
    def model(self) -> RegisteredModel:
        model = self.finding.model
        if model is None:
            raise Http404
        return model

    @cached_property
    def sent(self) -> ResolveFindingForm:
        return ResolveFindingForm(self.finding, self.request.POST)

    def get_form(self, data: Any = None) -> ResolveFindingForm:
        """Return this finding's form, so that only its dialog reopens on a validation error."""
        return self.sent

    def get_resolve_form(self, finding: Finding) -> ResolveFindingForm:
        """Return the bound form for the submitted finding and blank forms for the others."""
        return self.sent if finding.pk == self.finding.pk else super().get_resolve_form(finding)

    def perform_action(self, fields: dict[str, Any]) -> str:
        resolve_model_finding(self.finding, comment=fields["comment"], by=self.caller)
        return "Finding resolved."

    def get_success_url(self) -> str:
        return reverse("models_registry:model", args=[self.model.pk])


class ModelVersionPage(Page):
    """``/model-versions/<id>/``."""

    template_name = "models_registry/version.html"

    @cached_property
    def version(self) -> ModelVersion:
        visible = ModelVersion.objects.visible_to(self.caller)
        related = visible.select_related(
            "model__registry__project", "model__artifact", "artifact_version", "candidate"
        )
        return get_object_or_404(related, pk=self.kwargs["pk"])

    def get_context(self) -> dict[str, Any]:
        """Add the version's snapshot and the sections from other apps."""
        version, model = self.version, self.version.model
        findings = Finding.objects.about_model(
            model, model.artifact.project_id, model.artifact.name
        ).filter(Q(version=version) | Q(facts__version=str(version.number)))
        sections = get_version_sections(version, self.caller)
        first = {name for section in sections for name in section.first_metrics}
        vouchers = list_vouchers(version)
        return {
            "version": version,
            "model": model,
            "project": model.registry.project,
            "parameters": sorted(version.parameters.items()),
            "tags": sorted(without_internal_tags(without_status_tags(version.tags)).items()),
            "inputs": version.signature.get("inputs", []),
            "outputs": version.signature.get("outputs", []),
            "findings": [(finding, None) for finding in get_display_findings(findings)],
            "metrics": build_metrics_context(version, self.caller, first),
            "sections": sections,
            "vouchers": vouchers,
            "may_vouch": self._may_vouch(vouchers),
            "crumbs": get_model_breadcrumbs(model),
        }

    def _may_vouch(self, vouchers: list[Voucher]) -> bool:
        if self.version.gone_at or any(row.vouched_by_id == self.caller.pk for row in vouchers):
            return False
        permissions = get_project_permissions(self.version.model.registry.project, self.caller)
        return permissions.has(Permission.REGISTER_ARTIFACT)


class VouchForVersion(PageAction, ModelVersionPage):
    """``/model-versions/<id>/vouch/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        vouch_for_version(self.version, by=self.caller)
        return f"You vouched for {self.version}. Someone else must approve it."

    def get_success_url(self) -> str:
        return reverse("models_registry:version", args=[self.version.pk])


class RefreshMetrics(PageAction, ModelVersionPage):
    """``/model-versions/<id>/refresh/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        request_metric_refresh(self.version, by=self.caller)
        return "Reading the latest metrics from MLflow."

    def get_success_url(self) -> str:
        return reverse("models_registry:version", args=[self.version.pk])


def build_registry_context(
    model: RegisteredModel,
    request: HttpRequest,
    user: User,
    get_resolve_form: Callable[[Finding], ResolveFindingForm] = ResolveFindingForm,
) -> dict[str, Any]:
    """Return the aliases, versions, findings and retraining requests for the model's page."""
    permissions = get_project_permissions(model.registry.project, user)
    retraining = build_retraining_summary(model, permissions)
    versions = model.versions.select_related("artifact_version__artifact").defer(
        "run_tags", "parameters", "metrics", "datasets", "files", "flavours", "signature"
    )
    page = paginate(versions, request, key="number", descending=True, size=PAGE_SIZE)
    for version in page.rows:
        version.model = model
    findings = get_display_findings(
        Finding.objects.about_model(model, model.artifact.project_id, model.artifact.name)
    )
    return {
        "model": model,
        "shown": page,
        "aliases": sorted(model.aliases.items()),
        "unsettled": describe_pending_aliases(model),
        "findings": [(finding, get_resolve_form(finding)) for finding in findings],
        "open_findings": sum(finding.state == FindingState.OPEN for finding in findings),
        "unapproved": [
            finding
            for finding in findings
            if finding.state != FindingState.SETTLED and finding.model_id is None
        ],
        "retraining": retraining,
        "ask_form": RetrainingRequestForm(in_cooldown=retraining.cools_until is not None),
        "may_settle": permissions.has(Permission.MANAGE_PROJECT),
    }


def get_display_findings(findings: QuerySet[Finding]) -> list[Finding]:
    """Return the findings to display, open ones first and then newest first."""
    related = findings.select_related("environment__project", "version", "settled_by")
    return list(related.order_by("state", "-pk")[:MAX_FINDINGS])


def get_model_breadcrumbs(model: RegisteredModel) -> Breadcrumbs:
    """Return the breadcrumbs up to and including the model's page."""
    project = model.registry.project
    return [
        ("Projects", reverse("catalog:projects")),
        (project.name, reverse("portal:project", args=[project.slug])),
        ("Models", reverse("models_registry:models", args=[project.slug])),
        (model.name, reverse("models_registry:model", args=[model.pk])),
    ]
