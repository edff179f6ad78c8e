"""The environment page: deployed state, history, rollback and locking."""

from collections.abc import Iterator, Mapping, Sequence
from http import HTTPStatus
from typing import Any
from zlib import crc32

from django.contrib import messages
from django.db.models import FilteredRelation, Q, QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment
from catalog.permissions import Permission
from catalog.views.page import PageAction
from deployments.executors.registry import get_executor
from deployments.executors.watching import is_watched
from deployments.findings.kinds import drift, manual_fix, unapproved_image
from deployments.forms import ReasonForm
from deployments.inventory.exposure import get_critical_vulnerabilities, with_exposure
from deployments.lifecycle.stopping import find_stop_plan
from deployments.live_state.deployed_state import DeployedState
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.models import Deployment, DeploymentState
from deployments.observation.artifact_rows import build_artifact_rows
from deployments.observation.display import get_live_states
from deployments.observation.location import accepts_snapshots, is_observed
from deployments.sources.coverage import load_coverage_notes
from deployments.status.health import assess_health, find_restrictions
from deployments.status.live_status import get_live_status, with_live_status
from deployments.status.notices import (
    find_pending_aliases,
    find_running_rollbacks,
    with_disputed_environments,
)
from deployments.targets.unbound_containers import get_unbound_containers
from deployments.views.rollback_dialog import build_rollback_dialog, can_restore
from deployments.views.rollback_preview import build_rollback_preview
from deployments.views.target_settings import BaseTargetPage, get_target_settings_url
from releases.actions.lock_environment import lock_environment
from releases.actions.unlock_environment import unlock_environment
from releases.actions.unpin import unpin_environment
from releases.calendar.environment_calendar import load_environment_calendar
from releases.changes.list_rows import (
    LIST_RELATED_FIELDS,
    build_request_row,
    get_change_request_url,
    summarize_blockers,
)
from releases.changes.responders import describe_who_can_unlock, describe_who_can_unpin
from releases.forms.calendar import LockForm
from releases.history import DeploymentHistory
from releases.history.rollback_links import DEFAULT_STATE, get_rollback_url, should_offer_rollback
from releases.models import ChangeKind, ChangeRequest, Lock, Pin, PolicyActivation
from releases.policy.approval_preview import describe_required_approvals, parse_loaded_policies
from releases.policy.baselines.scope import build_baselines_annotation, filter_applicable_summaries
from releases.states import ACTIVE_STATES

MAX_DEPLOYMENTS_SHOWN = 15
MAX_OPEN_REQUESTS = 20

_BADGES = {
    DeploymentState.RUNNING: "deploying",
    DeploymentState.WAITING: "current",
    DeploymentState.SUCCEEDED: "done",
    DeploymentState.FAILED: "failed",
    DeploymentState.ERRORED: "errored",
}


class EnvironmentPage(BaseTargetPage):
    """``/projects/<slug>/environments/<name>/``."""

    template_name = "deployments/environment.html"

    @property
    def crumbs(self) -> list[tuple[str, str]]:
        return super().crumbs[:-1]

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """After someone else has rolled back, a failure message must not lead further back."""
        failed = self._find_linked_failure()
        if failed and not should_offer_rollback(failed):
            text = f"Another deployment has followed {failed.label}. Check the live state first."
            messages.info(request, text)
            return redirect(self.environment_url)
        return super().get(request, **kwargs)

    def _find_linked_failure(self) -> ChangeRequest | None:
        number = self.request.GET.get("failed", "")[:18]
        if not number.isdecimal():
            return None
        return self.environment.change_requests.filter(pk=int(number)).first()

    def get_context(self) -> dict[str, Any]:
        environment = self.environment
        state = get_deployed_state(environment.pk)
        past = list(self._get_recent_deployments())
        waiting, pinned = self._get_open_requests()
        may_submit = self._has_permission(Permission.SUBMIT_CHANGE)
        may_respond = self._has_permission(Permission.HANDLE_INCIDENTS)
        policy = self._policy()
        baselines = filter_applicable_summaries(environment, environment.baselines)  # type: ignore[attr-defined]  # annotated
        history = DeploymentHistory.load(environment.pk) if may_submit else None
        can_import = self.may_import and not state.release and not waiting
        return {
            **super().get_context(),
            "missing": []
            if state.release or environment.retired_at
            else list(self._get_setup_steps(policy)),
            "now": state,
            "accepts_snapshots": accepts_snapshots(self.target),
            **self._live_state_context(state),
            "pinned": pinned,
            **(self._rollback_context(history, baselines) if history else {}),
            "back_form": ReasonForm(auto_id="id_back_%s"),
            "unpin_advice": describe_who_can_unpin(environment)
            if pinned and not may_respond
            else "",
            "unpin_form": ReasonForm(auto_id="id_unpin_%s"),
            "may_respond": may_respond,
            "rollbacks_elsewhere": find_running_rollbacks(
                environment, state, vars(environment)["disputed_in"]
            ),
            "pending_aliases": find_pending_aliases(environment, state),
            "again_url": self._get_redeploy_url(state, waiting) if may_submit else "",
            **self._calendar_context(may_lock=may_respond),
            "policy": policy,
            "past": [self._build_deployment_row(deployment, history) for deployment in past],
            "baselines": baselines,
            "waiting": [
                build_request_row(request, ask=summarize_blockers(request), with_risk=False)
                for request in waiting
            ],
            "may_submit": may_submit,
            "may_record_fix": bool(past) and self._has_permission(Permission.HANDLE_INCIDENTS),
            "may_audit": self.permissions.has(Permission.VIEW_AUDIT),
            "may_activate": self._has_permission(Permission.ACTIVATE_POLICY),
            "importable": get_unbound_containers(environment, self.target)
            if self.target and can_import
            else [],
        }

    def _rollback_context(
        self, history: DeploymentHistory, baselines: Sequence[Mapping[str, Any]]
    ) -> dict[str, Any]:
        query, policy = self.request.GET, self._policy()
        to = self.request.POST.get("to") or query.get("rollback", "")
        dialog = build_rollback_dialog(
            history,
            parse_loaded_policies(policy, baselines),
            executor=self.target.executor if self.target else "",
            to="" if to == DEFAULT_STATE else to,
            show_all="all" in query,
        )
        is_open = "rollback" in query or "shown" in self.request.POST
        return {
            "rollback": dialog,
            "rollback_preview": build_rollback_preview(
                dialog.plan, self.environment, self.caller, self.permissions
            )
            if dialog.plan and is_open
            else None,
            "also": self.request.POST.getlist("also"),
            "drift_finding": self._find_drift(),
            "stop_plan": find_stop_plan(self.environment) if history.running else None,
            "rollback_approvers": describe_required_approvals(
                policy, baselines, ChangeKind.ROLLBACK
            ),
            "environment_url": self.environment_url,
        }

    def _find_drift(self) -> int | None:
        kinds = {drift.KIND.name, manual_fix.KIND.name, unapproved_image.KIND.name}
        findings = get_live_status(self.environment).findings
        return next((row["pk"] for row in findings if row["kind"] in kinds), None)

    def _has_permission(self, permission: Permission) -> bool:
        """Return whether the user has the permission here. Always false in a retired environment."""
        in_use = self.environment.retired_at is None
        return in_use and self.permissions.has(permission, self.environment.pk)

    def _get_open_requests(self) -> tuple[list[ChangeRequest], ChangeRequest | None]:
        """Return the requests in progress, and the rollback that pinned the environment. Runs one query."""
        requests = ChangeRequest.objects.filter(environment=self.environment)
        waiting = requests.filter(state__in=ACTIVE_STATES).order_by("-number")[:MAX_OPEN_REQUESTS]
        rollback = Pin.objects.active().filter(environment=self.environment)
        numbers = waiting.values("pk").union(rollback.values("change_request"))
        rows = list(
            requests.filter(pk__in=numbers)
            .select_related(*LIST_RELATED_FIELDS, "pin")
            .order_by("-number")
        )
        pinned = next((request for request in rows if request.state not in ACTIVE_STATES), None)
        return [request for request in rows if request != pinned], pinned

    def _live_state_context(self, state: DeployedState) -> dict[str, Any]:
        """Return the health and the live state, which is None for a target that cannot be watched."""
        environment = self.environment
        quarantines = get_quarantines_by_environment([(environment, state)])[environment.pk]
        critical = get_critical_vulnerabilities([environment])[environment.pk]
        health = assess_health(environment, state, quarantines, critical)
        live_state = (
            get_live_states([environment.pk])[environment.pk] if is_observed(self.target) else None
        )
        rows = list(build_artifact_rows(state, live_state, health.drifted))
        coverage = (
            load_coverage_notes(environment) if live_state and live_state.is_reported else None
        )
        status = (health.badge, health.issues, health.notes)
        fingerprint = (live_state, rows, coverage, state.number, status)
        return {
            "seen": live_state,
            "artifacts": rows,
            "coverage": coverage,
            "seen_version": f"{crc32(repr(fingerprint).encode()):08x}",
            "health": health,
        }

    def get_environment_queryset(self) -> QuerySet[Environment]:
        """Return the visible environments with their targets and active policies."""
        environments = with_disputed_environments(super().get_environment_queryset())
        return (
            with_exposure(with_live_status(environments))
            .select_related("enforcement")
            .annotate(
                baselines=build_baselines_annotation(),
                activation=FilteredRelation(
                    "policy_activations", condition=Q(policy_activations__ended_at=None)
                ),
            )
            .select_related("activation__policy_version__policy", "activation__activated_by")  # type: ignore[misc]  # FilteredRelation
        )

    def _calendar_context(self, *, may_lock: bool) -> dict[str, Any]:
        now = timezone.now()
        calendar = load_environment_calendar(self.environment, at=now)
        restrictions = find_restrictions(self.environment, calendar, now)
        lock = calendar.lock
        may_unlock = may_lock and lock is not None and self._may_remove(lock.pk)
        needs_advice = lock and not may_unlock and "rollback" in self.request.GET
        return {
            "unlock_advice": describe_who_can_unlock(self.environment) if needs_advice else "",
            "restriction_badges": list(dict.fromkeys(item.style for item in restrictions)),
            "holds": [
                item.message for item in restrictions if item.kind not in {"pin", "report_only"}
            ],
            "lock": calendar.lock,
            "may_unlock": may_unlock,
            "lock_form": LockForm() if may_lock and calendar.lock is None else None,
        }

    def _may_remove(self, lock_id: int) -> bool:
        if self._has_permission(Permission.DEPLOY):
            return True
        return Lock.objects.filter(pk=lock_id, locked_by=self.caller).exists()

    def _get_setup_steps(self, policy: PolicyActivation | None) -> Iterator[tuple[str, str]]:
        """Yield the remaining setup steps, each with a URL if the user has permission."""
        url_args = [self.project.slug, self.environment.name]
        can_manage = self.permissions.has(Permission.MANAGE_PROJECT)
        can_activate = self.permissions.has(Permission.ACTIVATE_POLICY, self.environment.pk)
        target = self.target
        if target is None:
            page = reverse("deployments:set-target", args=url_args)
            yield "Configure the deployment target", page if can_manage else ""
        elif get_executor(target).binds_workloads and not (
            is_watched(target) and target.bindings.exists()
        ):
            yield (
                "Bind artifacts to workloads",
                get_target_settings_url(self.environment) if can_manage else "",
            )
        if policy is None:
            page = reverse("releases:choose-policy", args=url_args)
            yield "Activate a policy", page if can_activate else ""
        if not self.project.releases.exists():
            page = reverse("releases:new-release", args=url_args[:1])
            yield (
                "Create the first release",
                page if self.permissions.has(Permission.CREATE_RELEASE) else "",
            )

    def _policy(self) -> PolicyActivation | None:
        return getattr(self.environment, "activation", None)

    def _get_recent_deployments(self) -> QuerySet[Deployment]:
        attempts = self.environment.deployments.select_related("change_request__release")
        return attempts.order_by("-id")[:MAX_DEPLOYMENTS_SHOWN]

    def _get_redeploy_url(self, state: DeployedState, waiting: Sequence[ChangeRequest]) -> str:
        """Return the URL to redeploy the latest release, if the state is unknown and no request is open."""
        is_requested = any(request.release_id == state.release_id for request in waiting)
        if is_requested or not state.can_redeploy:
            return ""
        page = reverse("releases:new-change-request", args=[self.project.slug])
        return f"{page}?release={state.release_id}&environment={self.environment.pk}&kind=rollback"

    def _build_deployment_row(
        self, deployment: Deployment, history: DeploymentHistory | None
    ) -> dict[str, Any]:
        request = deployment.change_request
        row = {
            "deployment": deployment,
            "request": request,
            "url": get_change_request_url(request.number),
            "release": request.release.version,
            "look": _BADGES[DeploymentState(deployment.state)],
        }
        state = history.get_state_after(request.number) if history else None
        if history and state and can_restore(history, state):
            row["back_url"] = get_rollback_url(self.environment, request.label)
            row["is_rolled_back"] = not state.is_good()
        return row


class UnpinEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/unpin/``."""

    form_name = "unpin_form"

    def get_form(self, data: Any = None) -> ReasonForm:
        return ReasonForm(data, auto_id="id_unpin_%s")

    def perform_action(self, fields: dict[str, Any]) -> str:
        unpin_environment(self.environment, **fields, by=self.caller)
        return "The environment was unpinned."

    def get_success_url(self) -> str:
        return self.environment_url


class LiveStateFragment(EnvironmentPage):
    """``/projects/<slug>/environments/<name>/seen/``: the live state fragment that htmx polls."""

    template_name = "deployments/live_state_update.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing has changed."""
        state = get_deployed_state(self.environment.pk)
        context = self._live_state_context(state)
        if context["seen"] is None or request.GET.get("version") == context["seen_version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        page = {"project": self.project, "environment": self.environment, "now": state}
        return render(request, self.template_name, {**page, **context})


class LockEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/lock/``."""

    form_name = "lock_form"

    def get_form(self, data: Any = None) -> LockForm:
        return LockForm(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        lock_environment(self.environment, **fields, by=self.caller)
        return f"{self.environment.name} was locked. No deployments start until it is unlocked."

    def get_success_url(self) -> str:
        return self.environment_url


class UnlockEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/unlock/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        unlock_environment(self.environment, by=self.caller)
        return f"{self.environment.name} was unlocked. Waiting changes will continue."

    def get_success_url(self) -> str:
        return self.environment_url
