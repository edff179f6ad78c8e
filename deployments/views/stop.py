"""The page that stops a deployment or declares it lost."""

from functools import cached_property
from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.permissions import Permission, require_permission
from deployments.actions.stop_deployment import MAX_REASON_LENGTH, describe_not_running
from deployments.lifecycle.stopping import StopPlan, plan_stop
from deployments.runner.stop import stop_and_restore
from deployments.views.rollback_preview import PlanPreview, preview_plan
from releases.forms.shown_risks import ShownRisksField, format_shown_findings
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.models import ChangeKind
from releases.views.request_form_page import ChangeRequestFormPage


class StopForm(forms.Form):
    reason = forms.CharField(max_length=MAX_REASON_LENGTH, widget=forms.Textarea(attrs={"rows": 2}))
    lost = forms.BooleanField(
        required=False,
        label="Declare the deployment lost",
        help_text="It ends now with an unknown outcome. First make sure that nothing is still deploying.",
    )
    risks = ShownRisksField()


class StopDeploymentPage(ChangeRequestFormPage):
    """``/change-requests/CR-12/stop/``."""

    template_name = "deployments/stop.html"

    @cached_property
    def plan(self) -> StopPlan | None:
        deployment = self.change_request.deployments.unfinished().first()
        return plan_stop(deployment) if deployment else None

    @cached_property
    def rollback(self) -> RollbackPlan | None:
        """The plan that this form would submit."""
        request = self.change_request
        if self.plan is None or request.kind == ChangeKind.ROLLBACK:
            return None
        if self.plan.restores_itself and not self.plan.is_stopping:
            return None
        return plan_rollback(DeploymentHistory.load(request.environment_id))

    @cached_property
    def preview(self) -> PlanPreview | None:
        if self.rollback is None:
            return None
        return preview_plan(self.rollback, self.change_request.environment, self.caller)

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        require_permission(
            Permission.HANDLE_INCIDENTS, self.caller, self.change_request.environment
        )
        if self.plan is None:
            messages.info(request, describe_not_running(self.change_request))
            return redirect(self.get_success_url())
        return super().get(request, **kwargs)

    def get_form(self, data: Any = None) -> forms.Form:
        """The form carries ``lost``, so that submitting a stop twice does not declare it lost."""
        plan = self.plan
        initial = {
            "lost": plan is not None and plan.is_stopping,
            "risks": format_shown_findings(self.preview.finding_ids if self.preview else ()),
        }
        form = StopForm(data, initial=initial)
        if plan is None or plan.is_stopping or not plan.can_declare_lost:
            form.fields["lost"].widget = forms.HiddenInput()
        return form

    def get_context(self) -> dict[str, Any]:
        request, plan = self.change_request, self.plan
        context = {
            **super().get_context(),
            "title": f"Stop deploying {request.release.version} to {request.environment.name}",
            "lead": plan.summary if plan else "",
            "limits": plan.limits if plan else (),
            "rollback": self.rollback,
            "preview": self.preview,
            "submit_label": "Stop and restore",
        }
        if plan is None or not plan.is_stopping:
            return context
        advice = (
            "Gatehouse abandons its restore, and leaves the target as it is."
            if plan.restores_itself
            else "First make sure that nothing is still deploying."
        )
        return context | {
            "title": f"Declare {request.label} lost",
            "lead": f"It ends now with an unknown outcome, so that a rollback can start. {advice}",
            "submit_label": "Declare lost",
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        stop = stop_and_restore(self.change_request, **fields, by=self.caller)
        if stop.deployment.is_finished:
            return f"The deployment of {self.change_request.label} has ended."
        return "Stop requested. The deployment has not ended yet."
