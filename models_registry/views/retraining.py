"""Pages for retraining requests and triggers."""

from http import HTTPStatus
from typing import Any, Final

from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, render
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.project_permissions import ProjectPermissions, get_project_permissions
from catalog.display.timeline import build_timeline
from catalog.permissions import Permission, require_permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.secrets.models import SecretSource
from catalog.views.page import Page, PageAction
from catalog.views.projects import Breadcrumbs, ProjectPage
from common.forms.outdated import reject_if_outdated
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import (
    TRIGGER_FIELDS,
    TriggerSpec,
    create_trigger,
    update_retraining_trigger,
)
from models_registry.actions.verify_retraining_start import verify_retraining_start
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.forms import (
    RetrainingRequestForm,
    TriggerForm,
    VerifyRetrainingStartForm,
    WithdrawForm,
)
from models_registry.models import RegisteredModel, RetrainingRequest, RetrainingTrigger
from models_registry.retraining.display import get_retraining_badge, get_retraining_steps
from models_registry.states import RetrainingState
from models_registry.views.models import ModelPage, get_model_breadcrumbs

LAST_FRAGMENT_STATUS: Final = 286
"""Marks the last fragment, which has no polling trigger."""


class RequestRetrainingPage(PageAction, ModelPage):
    """``/models/<id>/ask-for-retraining/``."""

    form_class = RetrainingRequestForm
    form_name = "ask_form"
    made: RetrainingRequest

    def perform_action(self, fields: dict[str, Any]) -> str:
        self.made = request_retraining(self.model, **fields, by=self.caller)
        return f"Retraining request {self.made.label} created."

    def get_success_url(self) -> str:
        """Go to the request, or return to the model."""
        if hasattr(self, "made"):
            return reverse("models_registry:retraining", args=[self.made.pk])
        return reverse("models_registry:model", args=[self.model.pk])


class RetrainingPage(Page):
    """``/retraining-requests/<id>/``."""

    template_name = "models_registry/retraining/request.html"

    @cached_property
    def request_row(self) -> RetrainingRequest:
        visible = RetrainingRequest.objects.visible_to(self.caller)
        related = visible.select_related(
            "model__registry__project", "trigger__project", "requested_by", "version"
        )
        return get_object_or_404(related, pk=self.kwargs["pk"])

    @cached_property
    def permissions(self) -> ProjectPermissions:
        return get_project_permissions(self.request_row.model.registry.project, self.caller)

    def get_context(self) -> dict[str, Any]:
        """Add the request's status, timeline and available actions."""
        row, permissions = self.request_row, self.permissions
        row.trigger.model = row.model if row.trigger.model_id else None
        may_manage = permissions.has(Permission.MANAGE_PROJECT)
        is_own = row.requested_by_id == self.caller.pk
        may_ask = may_manage or permissions.has(Permission.REGISTER_ARTIFACT)
        return {
            **self.get_status_context(),
            "model": row.model,
            "project": row.model.registry.project,
            "may_withdraw": row.is_open and (is_own or may_manage),
            "may_clear": row.state == RetrainingState.UNCLEAR and may_ask,
            "withdraw_form": WithdrawForm(),
            "clear_form": VerifyRetrainingStartForm(),
            "crumbs": get_model_breadcrumbs(row.model),
        }

    def get_status_context(self) -> dict[str, Any]:
        """Return the context for the polled status fragment."""
        row = self.request_row
        return {
            "retraining": row,
            "badge": get_retraining_badge(row),
            "phases": get_retraining_steps(row),
            "entries": build_timeline(
                row.audit_stream, can_read_log=self.permissions.has(Permission.VIEW_AUDIT)
            ),
            "is_waiting": row.is_open and row.state != RetrainingState.UNCLEAR,
        }

    def get_success_url(self) -> str:
        return reverse("models_registry:retraining", args=[self.request_row.pk])


class RetrainingStatusFragment(RetrainingPage):
    """``/retraining-requests/<id>/live/``: the status fragment, polled while the request is open."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        context = self.get_status_context()
        status = HTTPStatus.OK if context["is_waiting"] else LAST_FRAGMENT_STATUS
        return render(request, "models_registry/retraining/status.html", context, status=status)


class WithdrawRetraining(PageAction, RetrainingPage):
    """``/retraining-requests/<id>/withdraw/``."""

    form_class = WithdrawForm
    form_name = "withdraw_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        withdraw_retraining(self.request_row, **fields, by=self.caller)
        return "Retraining request withdrawn."


class VerifyRetrainingStartPage(PageAction, RetrainingPage):
    """``/retraining-requests/<id>/clear/``."""

    form_class = VerifyRetrainingStartForm
    form_name = "clear_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        has_begun = fields["has_begun"] == "yes"
        verify_retraining_start(
            self.request_row, has_begun=has_begun, comment=fields["comment"], by=self.caller
        )
        return (
            "Waiting for the new model version."
            if has_begun
            else "The run will be triggered again."
        )


class TriggerPage(CredentialFormPage, ProjectPage):
    """``/projects/<slug>/retraining-trigger/``: the project's default trigger."""

    template_name = "catalog/project_form.html"
    form_class = TriggerForm

    @property
    def model(self) -> RegisteredModel | None:
        """The trigger's model, or None for the default trigger."""
        return None

    @cached_property
    def trigger(self) -> RetrainingTrigger | None:
        """The existing trigger, if any."""
        return RetrainingTrigger.objects.filter(project=self.project, model=self.model).first()

    def get_form(self, data: Any = None) -> TriggerForm:
        form = reject_if_outdated(
            TriggerForm(data, initial=TriggerForm.get_initial_data(self.trigger))
        )
        return offer_secrets(form, [self.project], SecretSource.RETRAINING)

    def get_context(self) -> dict[str, Any]:
        if not self.permissions.has(Permission.MANAGE_PROJECT):
            require_permission(Permission.MANAGE_PROJECT, self.caller, self.project)
        scope = self.model.name if self.model else "any model without its own trigger"
        return {
            **super().get_context(),
            "title": "Retraining trigger" if self.model else "Default retraining trigger",
            "lead": (
                f"Gatehouse calls this trigger to retrain {scope}. The URL must be public or on a "
                f"host that the operator allows.{self.get_override_note()}"
            ),
            "submit_label": "Save",
            "cancel_url": self.get_success_url(),
        }

    def get_override_note(self) -> str:
        """Return a note about the default trigger that this trigger overrides, if any."""
        return ""

    def perform_action(self, fields: dict[str, Any]) -> str:
        spec = TriggerSpec(**{name: fields[name] for name in TRIGGER_FIELDS})
        if self.trigger is None:
            create_trigger(self.project, self.model, spec, by=self.caller)
        else:
            update_retraining_trigger(self.trigger, spec, by=self.caller)
        return "Retraining trigger saved." if self.model else "Default retraining trigger saved."

    def get_success_url(self) -> str:
        return reverse("models_registry:models", args=[self.project.slug])


class ModelTriggerPage(TriggerPage):
    """``/models/<id>/retraining-trigger/``."""

    @cached_property
    def model(self) -> RegisteredModel:
        visible = RegisteredModel.objects.visible_to(self.caller)
        return get_object_or_404(visible.select_related("registry__project"), pk=self.kwargs["pk"])

    @cached_property
    def project(self) -> Any:
        return self.model.registry.project

    @property
    def crumbs(self) -> Breadcrumbs:
        return get_model_breadcrumbs(self.model)

    def get_override_note(self) -> str:
        """Return a note about the default trigger that this trigger overrides, if any."""
        default_trigger = RetrainingTrigger.objects.get_for_model(self.model)
        if (
            default_trigger is None
            or default_trigger == self.trigger
            or not default_trigger.is_active
        ):
            return ""
        return (
            f" This trigger overrides the default, {default_trigger} ({default_trigger.address})."
        )

    def get_success_url(self) -> str:
        return reverse("models_registry:model", args=[self.model.pk])
