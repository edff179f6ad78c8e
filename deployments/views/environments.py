"""The environment page: deployed state, history, target, rollback and locking."""

from collections.abc import Iterator, Sequence
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode
from zlib import crc32

from django.db.models import Exists, FilteredRelation, OuterRef, Q, QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils import timezone

from catalog.models import ArtifactKind, Environment
from catalog.permissions import Permission
from catalog.views.page import PageAction
from catalog.views.projects import EnvironmentPart
from deployments.barred import barred_in
from deployments.executors.registry import executor_of
from deployments.findings.present import FindingRow, findings_in
from deployments.forms import ReasonForm
from deployments.models import Deployment, DeploymentState, Target, TargetTest
from deployments.observation.present import compared, seen_in
from deployments.rolling_back import roll_back, way_back
from deployments.running import Now, runs_in
from models_registry.models import Finding
from releases.actions.lock_environment import lock_environment
from releases.actions.unlock_environment import unlock_environment
from releases.actions.unpin import unpin
from releases.bars import is_barred
from releases.baselines.scope import baseline_summaries, summaries_for
from releases.calendar.environment_calendar import calendar_of
from releases.forms.calendar import LockForm
from releases.history import Timeline
from releases.models import ChangeRequest, Pin, PolicyActivation
from releases.rows import SHOWN_WITH, address_of, held_up_by, row_of
from releases.start_holds.calendar import of_calendar
from releases.states import UNDER_WAY

MOST_DEPLOYMENTS = 15
MOST_WAITING = 20

_LOOKS = {
    DeploymentState.RUNNING: "deploying",
    DeploymentState.WAITING: "current",
    DeploymentState.SUCCEEDED: "done",
    DeploymentState.FAILED: "failed",
    DeploymentState.ERRORED: "errored",
}


class EnvironmentPage(EnvironmentPart):
    """``/projects/<slug>/environments/<name>/``."""

    template_name = "deployments/environment.html"

    @property
    def crumbs(self) -> list[tuple[str, str]]:
        return super().crumbs[:-1]

    def context(self) -> dict[str, Any]:
        environment = self.environment
        state = runs_in(environment.pk)
        past = list(self._past())
        quarantines = barred_in([(environment, state)])[environment.pk]
        waiting, pinned = self._waiting()
        may_submit = self._may(Permission.SUBMIT_CHANGE)
        may_deploy = self._may(Permission.DEPLOY)
        target_context, policy = self._reached(), self._policy()
        timeline = Timeline.load(environment.pk) if may_submit else Timeline(())
        targets = {target.release_id for target in timeline.rollback_targets()}
        loaded = {
            attempt.change_request.release_id: (
                None if attempt.is_quarantined else attempt.change_request.release  # type: ignore[attr-defined]  # annotated
            )
            for attempt in past
        }
        return {
            **super().context(),
            "missing": []
            if state.release or environment.retired_at
            else list(self._missing(target_context, policy)),
            "now": state,
            "barred": quarantines,
            **self._seen(state),
            "pinned": pinned,
            "way_back": way_back(timeline, loaded=loaded),
            "back_form": ReasonForm(auto_id="id_back_%s"),
            "unpin_form": ReasonForm(auto_id="id_unpin_%s"),
            "may_deploy": may_deploy,
            "again_url": self._again(state, waiting) if may_submit else "",
            **target_context,
            **self._held_by(may_lock=may_deploy),
            "policy": policy,
            "past": [self._attempt(deployment, targets) for deployment in past],
            "baselines": summaries_for(environment, environment.baselines),  # type: ignore[attr-defined]  # annotated
            "waiting": [
                row_of(request, ask=held_up_by(request), with_risk=False) for request in waiting
            ],
            "may_submit": may_submit,
            "may_audit": self.permissions.may(Permission.VIEW_AUDIT),
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
            "may_activate": self._may(Permission.ACTIVATE_POLICY),
        }

    def _may(self, permission: Permission) -> bool:
        """Return whether the user has the permission here. Always false in a retired environment."""
        in_use = self.environment.retired_at is None
        return in_use and self.permissions.may(permission, self.environment.pk)

    def _waiting(self) -> tuple[list[ChangeRequest], ChangeRequest | None]:
        """Return the requests in progress, and the rollback that pinned the environment. Runs one query."""
        requests = ChangeRequest.objects.filter(environment=self.environment)
        waiting = requests.filter(state__in=UNDER_WAY).order_by("-number")[:MOST_WAITING]
        rollback = Pin.objects.holding().filter(environment=self.environment)
        numbers = waiting.values("pk").union(rollback.values("change_request"))
        rows = list(
            requests.filter(pk__in=numbers).select_related(*SHOWN_WITH, "pin").order_by("-number")
        )
        pinned = next((request for request in rows if request.state not in UNDER_WAY), None)
        return [request for request in rows if request != pinned], pinned

    def _seen(self, state: Now) -> dict[str, Any]:
        """Return the live state and findings. The live state is None for a target that cannot be watched."""
        if self.target is None or not executor_of(self.target).binds_workloads:
            has_any = self.environment.has_findings  # type: ignore[attr-defined]  # annotated
            rows = findings_in(self.environment) if has_any else ()
            return {"seen": None, "findings": [FindingRow(row) for row in rows]}
        live_state = seen_in([self.environment.pk])[self.environment.pk]
        images = compared(live_state, state)
        finding_rows = [FindingRow(finding) for finding in findings_in(self.environment)]
        fingerprint = (
            live_state,
            images,
            [(row.finding.pk, row.finding.state) for row in finding_rows],
        )
        version = f"{crc32(repr(fingerprint).encode()):08x}"
        return {
            "seen": live_state,
            "seen_images": images,
            "seen_version": version,
            "findings": finding_rows,
        }

    def environments(self) -> "QuerySet[Environment]":
        """Return the visible environments with their targets and active policies."""
        findings = Finding.objects.unsettled().filter(environment=OuterRef("pk"))
        return (
            super()
            .environments()
            .select_related("target__cluster", "target__last_test")
            .annotate(
                has_findings=Exists(findings),
                baselines=baseline_summaries(),
                activation=FilteredRelation(
                    "policy_activations", condition=Q(policy_activations__ended_at=None)
                ),
            )
            .select_related("activation__policy_version__policy", "activation__activated_by")  # type: ignore[misc]  # FilteredRelation
        )

    @property
    def target(self) -> Target | None:
        """The environment's deployment target, if it has one."""
        return getattr(self.environment, "target", None)

    def _reached(self) -> dict[str, Any]:
        target = self.target
        if target is None:
            return {"target": None}
        executor = executor_of(target)
        visible_fields = [
            (field.label, field.of(target)) for field in executor.fields if field.is_shown
        ]
        bindings = target.bindings.select_related("artifact") if executor.binds_workloads else ()
        test: TargetTest | None = getattr(target, "last_test", None)
        return {
            "target": target,
            "target_test": test,
            "bindable": self._bindable(test, target) if test else [],
            "executor": executor,
            "reached": [(label, value) for label, value in visible_fields if value],
            "bindings": list(bindings),
        }

    def _held_by(self, *, may_lock: bool) -> dict[str, Any]:
        """Return the calendar blockers and the lock."""
        now = timezone.now()
        calendar = calendar_of(self.environment, at=now)
        return {
            "holds": [blocker.sentence for blocker in of_calendar(calendar, now)],
            "lock": calendar.lock,
            "may_unlock": may_lock and calendar.lock is not None,
            "lock_form": LockForm() if may_lock and calendar.lock is None else None,
        }

    def _missing(
        self, target_context: dict[str, Any], policy: PolicyActivation | None
    ) -> Iterator[tuple[str, str]]:
        """Yield the remaining setup steps, each with a URL if the user has permission."""
        url_args = [self.project.slug, self.environment.name]
        can_manage = self.permissions.may(Permission.MANAGE_PROJECT)
        can_activate = self.permissions.may(Permission.ACTIVATE_POLICY, self.environment.pk)
        if target_context["target"] is None:
            page = reverse("deployments:set-target", args=url_args)
            yield "Configure the deployment target", page if can_manage else ""
        elif target_context["executor"].binds_workloads and not target_context["bindings"]:
            page = reverse("deployments:add-binding", args=url_args)
            yield "Bind artifacts to workloads", page if can_manage else ""
        if policy is None:
            page = reverse("releases:choose-policy", args=url_args)
            yield "Activate a policy", page if can_activate else ""
        if not self.project.releases.exists():
            page = reverse("releases:new-release", args=url_args[:1])
            yield (
                "Create the first release",
                page if self.permissions.may(Permission.SEAL_RELEASE) else "",
            )

    def _bindable(self, test: TargetTest, target: Target) -> list[dict[str, Any]]:
        """Return the unbound containers, each with the URL of a prefilled binding form."""
        bound = {(binding.workload, binding.container) for binding in target.bindings.all()}
        artifacts = {
            artifact.name: artifact.pk
            for artifact in self.project.artifacts.filter(kind=ArtifactKind.IMAGE)
        }
        page = reverse("deployments:add-binding", args=[self.project.slug, self.environment.name])
        containers = []
        for workload in test.workloads:
            location = {"workload": workload["name"], "container": workload["container"]}
            if (workload["name"], workload["container"]) in bound:
                continue
            artifact = artifacts.get(_name_of(workload["image"])) or artifacts.get(workload["name"])
            query = location | ({"artifact": artifact} if artifact else {})
            containers.append(workload | {"url": f"{page}?{urlencode(query)}"})
        return containers

    def _policy(self) -> PolicyActivation | None:
        return getattr(self.environment, "activation", None)

    def _past(self) -> "QuerySet[Deployment]":
        attempts = self.environment.deployments.select_related("change_request__release")
        quarantined = is_barred("change_request__release__")
        return attempts.annotate(is_quarantined=quarantined).order_by("-id")[:MOST_DEPLOYMENTS]

    def _again(self, state: Now, waiting: Sequence[ChangeRequest]) -> str:
        """Return the URL to redeploy the latest release, if the state is unknown and no request is open."""
        is_requested = any(request.release_id == state.release_id for request in waiting)
        if is_requested or not (state.doubts and state.release_id):
            return ""
        page = reverse("releases:new-change-request", args=[self.project.slug])
        return f"{page}?release={state.release_id}&environment={self.environment.pk}"

    def _attempt(self, deployment: Deployment, rollback_targets: set[int]) -> dict[str, Any]:
        request = deployment.change_request
        succeeded = deployment.state == DeploymentState.SUCCEEDED
        is_quarantined = deployment.is_quarantined  # type: ignore[attr-defined]  # annotated
        can_roll_back = succeeded and request.release_id in rollback_targets and not is_quarantined
        page = reverse("releases:new-change-request", args=[self.project.slug])
        query = f"release={request.release_id}&environment={self.environment.pk}&kind=rollback"
        return {
            "deployment": deployment,
            "request": request,
            "url": address_of(request.number),
            "release": request.release.version,
            "look": _LOOKS[DeploymentState(deployment.state)],
            "back_url": f"{page}?{query}" if can_roll_back else "",
        }


class RollBack(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/rollback/``: roll back to the previous release."""

    form_name = "back_form"

    def form(self, data: Any = None) -> ReasonForm:
        return ReasonForm(data, auto_id="id_back_%s")

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        change_request = roll_back(self.environment, **fields, by=self.caller)
        return redirect("portal:change-request", change_request.number)

    def back(self) -> str:
        return self.environment_url


class Unpin(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/unpin/``."""

    form_name = "unpin_form"

    def form(self, data: Any = None) -> ReasonForm:
        return ReasonForm(data, auto_id="id_unpin_%s")

    def act(self, fields: dict[str, Any]) -> str:
        unpin(self.environment, **fields, by=self.caller)
        return "The environment was unpinned."

    def back(self) -> str:
        return self.environment_url


def _name_of(image: str) -> str:
    """Return the last path segment of an image's repository, which is usually the artifact name."""
    return image.partition("@")[0].rpartition("/")[2].partition(":")[0]


class SeenLive(EnvironmentPage):
    """``/projects/<slug>/environments/<name>/seen/``: the live state fragment that htmx polls."""

    template_name = "deployments/seen.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing has changed."""
        context = self._seen(runs_in(self.environment.pk))
        if context["seen"] is None or request.GET.get("version") == context["seen_version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        page = {"project": self.project, "environment": self.environment}
        return render(request, self.template_name, {**page, **context})


class LockEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/lock/``."""

    form_name = "lock_form"

    def form(self, data: Any = None) -> LockForm:
        return LockForm(data)

    def act(self, fields: dict[str, Any]) -> str:
        lock_environment(self.environment, **fields, by=self.caller)
        return f"{self.environment.name} was locked. No deployments start until it is unlocked."

    def back(self) -> str:
        return self.environment_url


class UnlockEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/unlock/``."""

    def act(self, fields: dict[str, Any]) -> str:
        unlock_environment(self.environment, by=self.caller)
        return f"{self.environment.name} was unlocked. Waiting changes will continue."

    def back(self) -> str:
        return self.environment_url
