"""Pages for retraining requests and triggers."""

from http import HTTPStatus
from typing import Any, Final

from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, render
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.permissions import Permission, require
from catalog.project_permissions import ProjectPermissions, permissions_in
from catalog.timeline import timeline_of
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.projects import Crumbs, ProjectPage
from models_registry.actions.clear_retraining import clear_retraining
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import (
    FIELDS,
    TriggerSpec,
    change_trigger,
    create_trigger,
)
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.forms import AskForm, ClearForm, TriggerForm, WithdrawForm
from models_registry.models import RegisteredModel, RetrainingRequest, RetrainingTrigger
from models_registry.retraining_look import badge_of, phases_of
from models_registry.states import RetrainingState
from models_registry.views.models import ModelPage, crumbs_of

STOP_POLLING: Final = 286
"""HTTP status code that tells htmx to stop polling."""


class AskForRetraining(PageAction, ModelPage):
    """``/models/<id>/ask-for-retraining/``."""

    form_class = AskForm
    form_name = "ask_form"
    made: RetrainingRequest

    def act(self, fields: dict[str, Any]) -> str:
        self.made = request_retraining(self.model, **fields, by=self.caller)
        return f"Retraining request {self.made.label} created."

    def back(self) -> str:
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
        return permissions_in(self.request_row.model.registry.project, self.caller)

    def context(self) -> dict[str, Any]:
        """Add the request's status, timeline and available actions."""
        row, permissions = self.request_row, self.permissions
        row.trigger.model = row.model if row.trigger.model_id else None
        may_manage = permissions.may(Permission.MANAGE_PROJECT)
        is_own = row.requested_by_id == self.caller.pk
        may_ask = may_manage or permissions.may(Permission.REGISTER_ARTIFACT)
        return {
            **self.standing(),
            "model": row.model,
            "project": row.model.registry.project,
            "may_withdraw": row.is_open and (is_own or may_manage),
            "may_clear": row.state == RetrainingState.UNCLEAR and may_ask,
            "withdraw_form": WithdrawForm(),
            "clear_form": ClearForm(),
            "crumbs": crumbs_of(row.model),
        }

    def standing(self) -> dict[str, Any]:
        """Return the context for the polled status fragment."""
        row = self.request_row
        return {
            "retraining": row,
            "badge": badge_of(row),
            "phases": phases_of(row),
            "entries": timeline_of(
                row.audit_stream, may_read_log=self.permissions.may(Permission.VIEW_AUDIT)
            ),
            "is_waiting": row.is_open and row.state != RetrainingState.UNCLEAR,
        }

    def back(self) -> str:
        return reverse("models_registry:retraining", args=[self.request_row.pk])


class RetrainingLive(RetrainingPage):
    """``/retraining-requests/<id>/live/``: the status fragment, polled while the request is open."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        context = self.standing()
        status = HTTPStatus.OK if context["is_waiting"] else STOP_POLLING
        return render(request, "models_registry/retraining/live.html", context, status=status)


class WithdrawRetraining(PageAction, RetrainingPage):
    """``/retraining-requests/<id>/withdraw/``."""

    form_class = WithdrawForm
    form_name = "withdraw_form"

    def act(self, fields: dict[str, Any]) -> str:
        withdraw_retraining(self.request_row, **fields, by=self.caller)
        return "Retraining request withdrawn."


class ClearRetraining(PageAction, RetrainingPage):
    """``/retraining-requests/<id>/clear/``."""

    form_class = ClearForm
    form_name = "clear_form"

    def act(self, fields: dict[str, Any]) -> str:
        has_begun = fields["has_begun"] == "yes"
        clear_retraining(
            self.request_row, has_begun=has_begun, comment=fields["comment"], by=self.caller
        )
        return (
            "Waiting for the new model version."
            if has_begun
            else "The run will be triggered again."
        )


class TriggerPage(FormPage, ProjectPage):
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

    def form(self, data: Any = None) -> TriggerForm:
        return TriggerForm(data, initial=TriggerForm.initial_of(self.trigger))

    @property
    def crumbs(self) -> Crumbs:
        models = ("Models", reverse("models_registry:models", args=[self.project.slug]))
        return [*super().crumbs, models]

    def context(self) -> dict[str, Any]:
        if not self.permissions.may(Permission.MANAGE_PROJECT):
            require(Permission.MANAGE_PROJECT, self.caller, self.project)
        scope = self.model.name if self.model else "any model without its own trigger"
        return {
            **super().context(),
            "title": "Retraining trigger" if self.model else "Default retraining trigger",
            "lead": (
                f"Gatehouse calls this trigger to retrain {scope}. The URL must be public or on a "
                f"host that the operator allows.{self.instead_of()}"
            ),
            "submit_label": "Save",
            "cancel_url": self.back(),
        }

    def instead_of(self) -> str:
        """Return a note about the default trigger that this trigger overrides, if any."""
        return ""

    def act(self, fields: dict[str, Any]) -> str:
        spec = TriggerSpec(**{name: fields[name] for name in FIELDS})
        if self.trigger is None:
            create_trigger(self.project, self.model, spec, by=self.caller)
        else:
            change_trigger(self.trigger, spec, by=self.caller)
        return "Retraining trigger saved." if self.model else "Default retraining trigger saved."

    def back(self) -> str:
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
    def crumbs(self) -> Crumbs:
        return crumbs_of(self.model)

    def instead_of(self) -> str:
        """Return a note about the default trigger that this trigger overrides, if any."""
        default_trigger = RetrainingTrigger.objects.of_model(self.model)
        if (
            default_trigger is None
            or default_trigger == self.trigger
            or not default_trigger.is_active
        ):
            return ""
        return (
            f" This trigger overrides the default, {default_trigger} ({default_trigger.address})."
        )

    def back(self) -> str:
        return reverse("models_registry:model", args=[self.model.pk])
