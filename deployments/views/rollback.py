"""The action behind the rollback dialog."""

from functools import cached_property
from typing import Any

from django.contrib import messages
from django.http import HttpResponse
from django.shortcuts import redirect

from catalog.errors import AlreadyExists, InvalidState
from catalog.permissions import Permission, require_permission
from catalog.views.page import PageAction
from deployments.forms import ReasonForm
from deployments.lifecycle.stopping import StopPlan, find_stop_plan
from deployments.live_state.rollback import find_repeated_rollback, plan_named_rollback, roll_back
from deployments.live_state.rollback_everywhere import (
    OtherResult,
    OtherRollback,
    plan_other_rollbacks,
    submit_other_rollback,
)
from deployments.runner.stop import stop_and_restore
from deployments.views.environments import EnvironmentPage
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.models import ChangeKind
from releases.reasons import Risk
from releases.reasons.findings import RiskFinding


class RollBackEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/rollback/``: roll back to the state that the dialog showed."""

    form_name = "back_form"

    def get_form(self, data: Any = None) -> ReasonForm:
        return ReasonForm(data, auto_id="id_back_%s")

    def get_success_url(self) -> str:
        return self.environment_url

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Redirect to the rollback, or to the stopped deployment if its target restores itself."""
        reason, stop, others = fields["reason"], self._find_stop(), self._plan_others()
        if stop and stop.deployment.change_request.kind == ChangeKind.ROLLBACK:
            self._stop(stop, reason)  # it must have ended before it can be requested again
        if stop and self._is_stop_enough(stop):
            number = stop.deployment.change_request_id
        else:
            number = self._submit(reason)
        if stop:
            self._stop(stop, reason)
        for key in self.request.POST.getlist("also"):
            self._submit_other(key, others.get(key), reason)
        return redirect("portal:change-request", number)

    @property
    def _risks(self) -> list[str] | None:
        """The findings that the user saw. A user who declares an attempt lost knows that it failed."""
        if "risks" not in self.request.POST:
            return None
        ids, lost = self.request.POST["risks"].split(","), self.request.POST.get("lost", "")[:18]
        return (
            [*ids, RiskFinding.of(Risk.FAILED_ATTEMPT, int(lost)).id] if lost.isdecimal() else ids
        )

    def _submit(self, reason: str) -> int:
        shown, to = self.request.POST.get("shown", ""), self.request.POST.get("to", "")
        try:
            return roll_back(
                self.environment,
                reason=reason,
                to=to,
                shown=shown,
                risks=self._risks,
                by=self.caller,
            ).number
        except AlreadyExists as error:
            if (existing := find_repeated_rollback(error)) is None:
                raise
        messages.info(self.request, f"{existing.label} already requests this rollback.")
        return existing.number

    def _find_stop(self) -> StopPlan | None:
        """Return the plan for the deployment that the dialog showed, unless it has ended."""
        number = self.request.POST.get("stop") or self.request.POST.get("lost")
        if not number:
            return None
        require_permission(Permission.HANDLE_INCIDENTS, self.caller, self.environment)
        stop = find_stop_plan(self.environment)
        is_shown = stop and str(stop.deployment.change_request_id) == number
        return stop if is_shown else None

    def _is_stop_enough(self, stop: StopPlan) -> bool:
        """Return whether the executor's own restore reaches the chosen state, or there is none."""
        if "shown" not in self.request.POST:
            return True
        if not stop.restores_itself or "lost" in self.request.POST:
            return False
        plan = self._plan
        # After an earlier failure, the executor would return to what that left behind.
        return bool(plan and plan.is_redeployment and len(plan.history.open_attempts) == 1)

    def _stop(self, stop: StopPlan, reason: str) -> None:
        request, is_lost = stop.deployment.change_request, "lost" in self.request.POST
        try:
            stop_and_restore(
                request, reason=reason, lost=is_lost, risks=self._risks, by=self.caller
            )
        except InvalidState as error:
            messages.warning(self.request, error.message)

    @cached_property
    def _plan(self) -> RollbackPlan | None:
        history, to = DeploymentHistory.load(self.environment.pk), self.request.POST.get("to")
        return plan_named_rollback(history, to) if to else plan_rollback(history)

    def _plan_others(self) -> dict[str, OtherRollback]:
        if "also" not in self.request.POST or self._plan is None:
            return {}
        return {row.key: row for row in plan_other_rollbacks(self.environment, self._plan)}

    def _submit_other(self, key: str, other: OtherRollback | None, reason: str) -> None:
        if other:
            result = submit_other_rollback(other, reason=reason, risks=self._risks, by=self.caller)
        else:
            name = key.partition(":")[0][:63]
            result = OtherResult(name, error="It has changed since you opened the dialog.")
        if result.error:
            messages.error(
                self.request, f"{result.environment} was not rolled back. {result.error}"
            )
        else:
            text = f"CR-{result.change_request} requests the rollback of {result.environment}."
            messages.success(self.request, text)
