"""One environment: what runs there, what ran before, how it is reached, and the way back."""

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
        """The way here."""
        return super().crumbs[:-1]

    def context(self) -> dict[str, Any]:
        """Show it."""
        environment = self.environment
        now = runs_in(environment.pk)
        past = list(self._past())
        barred = barred_in([(environment, now)])[environment.pk]
        waiting, pinned = self._waiting()
        may_submit = self._may(Permission.SUBMIT_CHANGE)
        may_deploy = self._may(Permission.DEPLOY)
        reached, policy = self._reached(), self._policy()
        timeline = Timeline.load(environment.pk) if may_submit else Timeline(())
        targets = {target.release_id for target in timeline.rollback_targets()}
        loaded = {
            attempt.change_request.release_id: (
                None if attempt.leads_to_a_bar else attempt.change_request.release  # type: ignore[attr-defined]  # annotated
            )
            for attempt in past
        }
        return {
            **super().context(),
            "missing": []
            if now.release or environment.retired_at
            else list(self._missing(reached, policy)),
            "now": now,
            "barred": barred,
            **self._seen(now),
            "pinned": pinned,
            "way_back": way_back(timeline, loaded=loaded),
            "back_form": ReasonForm(auto_id="id_back_%s"),
            "unpin_form": ReasonForm(auto_id="id_unpin_%s"),
            "may_deploy": may_deploy,
            "again_url": self._again(now, waiting) if may_submit else "",
            **reached,
            **self._held_by(may_lock=may_deploy),
            "policy": policy,
            "past": [self._attempt(each, targets) for each in past],
            "baselines": summaries_for(environment, environment.baselines),  # type: ignore[attr-defined]  # annotated
            "waiting": [row_of(each, ask=held_up_by(each), with_risk=False) for each in waiting],
            "may_submit": may_submit,
            "may_audit": self.permissions.may(Permission.VIEW_AUDIT),
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
            "may_activate": self._may(Permission.ACTIVATE_POLICY),
        }

    def _may(self, permission: Permission) -> bool:
        """Return whether whoever looks holds the verb here; in a retired environment nobody does."""
        in_use = self.environment.retired_at is None
        return in_use and self.permissions.may(permission, self.environment.pk)

    def _waiting(self) -> tuple[list[ChangeRequest], ChangeRequest | None]:
        """Return what is on its way here, and the rollback that the environment is pinned to; one query."""
        requests = ChangeRequest.objects.filter(environment=self.environment)
        waiting = requests.filter(state__in=UNDER_WAY).order_by("-number")[:MOST_WAITING]
        rollback = Pin.objects.holding().filter(environment=self.environment)
        wanted = waiting.values("pk").union(rollback.values("change_request"))
        found = list(
            requests.filter(pk__in=wanted).select_related(*SHOWN_WITH, "pin").order_by("-number")
        )
        pinned = next((each for each in found if each.state not in UNDER_WAY), None)
        return [each for each in found if each != pinned], pinned

    def _seen(self, now: Now) -> dict[str, Any]:
        """Return what was seen on the cluster; nothing for a target that nobody can watch."""
        if self.target is None or not executor_of(self.target).binds_workloads:
            has_any = self.environment.has_findings  # type: ignore[attr-defined]  # annotated
            rows = findings_in(self.environment) if has_any else ()
            return {"seen": None, "findings": [FindingRow(each) for each in rows]}
        seen = seen_in([self.environment.pk])[self.environment.pk]
        images = compared(seen, now)
        found = [FindingRow(each) for each in findings_in(self.environment)]
        stand = (seen, images, [(each.finding.pk, each.finding.state) for each in found])
        version = f"{crc32(repr(stand).encode()):08x}"
        return {
            "seen": seen,
            "seen_images": images,
            "seen_version": version,
            "findings": found,
        }

    def environments(self) -> "QuerySet[Environment]":
        """Return what may be seen, with how it is reached."""
        found = Finding.objects.unsettled().filter(environment=OuterRef("pk"))
        return (
            super()
            .environments()
            .select_related("target__cluster", "target__last_test")
            .annotate(
                has_findings=Exists(found),
                baselines=baseline_summaries(),
                activation=FilteredRelation(
                    "policy_activations", condition=Q(policy_activations__ended_at=None)
                ),
            )
            .select_related("activation__policy_version__policy", "activation__activated_by")  # type: ignore[misc]  # FilteredRelation
        )

    @property
    def target(self) -> Target | None:
        """How the environment is reached, if anybody has said so."""
        return getattr(self.environment, "target", None)

    def _reached(self) -> dict[str, Any]:
        target = self.target
        if target is None:
            return {"target": None}
        executor = executor_of(target)
        shown = [(each.label, each.of(target)) for each in executor.fields if each.is_shown]
        bindings = target.bindings.select_related("artifact") if executor.binds_workloads else ()
        test: TargetTest | None = getattr(target, "last_test", None)
        return {
            "target": target,
            "target_test": test,
            "bindable": self._bindable(test, target) if test else [],
            "executor": executor,
            "reached": [(label, value) for label, value in shown if value],
            "bindings": list(bindings),
        }

    def _held_by(self, *, may_lock: bool) -> dict[str, Any]:
        """Return what would keep a change from beginning here now, and who holds the environment."""
        now = timezone.now()
        calendar = calendar_of(self.environment, at=now)
        return {
            "holds": [hold.sentence for hold in of_calendar(calendar, now)],
            "lock": calendar.lock,
            "may_unlock": may_lock and calendar.lock is not None,
            "lock_form": LockForm() if may_lock and calendar.lock is None else None,
        }

    def _missing(
        self, reached: dict[str, Any], policy: PolicyActivation | None
    ) -> Iterator[tuple[str, str]]:
        """Yield what has to be done before a release can come here, each with its page for those who may."""
        here = [self.project.slug, self.environment.name]
        manages = self.permissions.may(Permission.MANAGE_PROJECT)
        chooses = self.permissions.may(Permission.ACTIVATE_POLICY, self.environment.pk)
        if reached["target"] is None:
            page = reverse("deployments:set-target", args=here)
            yield "Say how it is reached", page if manages else ""
        elif reached["executor"].binds_workloads and not reached["bindings"]:
            page = reverse("deployments:add-binding", args=here)
            yield "Bind what runs there", page if manages else ""
        if policy is None:
            page = reverse("releases:choose-policy", args=here)
            yield "Choose the policy", page if chooses else ""
        if not self.project.releases.exists():
            page = reverse("releases:new-release", args=here[:1])
            yield (
                "Seal a first release",
                page if self.permissions.may(Permission.SEAL_RELEASE) else "",
            )

    def _bindable(self, test: TargetTest, target: Target) -> list[dict[str, Any]]:
        """Return the containers that nothing is bound to, each with the way to bind it."""
        bound = {(each.workload, each.container) for each in target.bindings.all()}
        artifacts = {
            each.name: each.pk for each in self.project.artifacts.filter(kind=ArtifactKind.IMAGE)
        }
        page = reverse("deployments:add-binding", args=[self.project.slug, self.environment.name])
        found = []
        for each in test.workloads:
            place = {"workload": each["name"], "container": each["container"]}
            if (each["name"], each["container"]) in bound:
                continue
            artifact = artifacts.get(_name_of(each["image"])) or artifacts.get(each["name"])
            wish = place | ({"artifact": artifact} if artifact else {})
            found.append(each | {"url": f"{page}?{urlencode(wish)}"})
        return found

    def _policy(self) -> PolicyActivation | None:
        return getattr(self.environment, "activation", None)

    def _past(self) -> "QuerySet[Deployment]":
        attempts = self.environment.deployments.select_related("change_request__release")
        bars = is_barred("change_request__release__")
        return attempts.annotate(leads_to_a_bar=bars).order_by("-id")[:MOST_DEPLOYMENTS]

    def _again(self, now: Now, waiting: Sequence[ChangeRequest]) -> str:
        """Return where what arrived last is asked for once more, to make certain what runs; unless it was."""
        is_asked = any(each.release_id == now.release_id for each in waiting)
        if is_asked or not (now.doubts and now.release_id):
            return ""
        page = reverse("releases:new-change-request", args=[self.project.slug])
        return f"{page}?release={now.release_id}&environment={self.environment.pk}"

    def _attempt(self, each: Deployment, rollback_targets: set[int]) -> dict[str, Any]:
        request = each.change_request
        was_there = each.state == DeploymentState.SUCCEEDED
        is_barred_now = each.leads_to_a_bar  # type: ignore[attr-defined]  # annotated
        back = was_there and request.release_id in rollback_targets and not is_barred_now
        page = reverse("releases:new-change-request", args=[self.project.slug])
        wish = f"release={request.release_id}&environment={self.environment.pk}&kind=rollback"
        return {
            "deployment": each,
            "request": request,
            "url": address_of(request.number),
            "release": request.release.version,
            "look": _LOOKS[DeploymentState(each.state)],
            "back_url": f"{page}?{wish}" if back else "",
        }


class RollBack(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/rollback/``: to what ran there before."""

    form_name = "back_form"

    def form(self, data: Any = None) -> ReasonForm:
        """Return the form with what was typed."""
        return ReasonForm(data, auto_id="id_back_%s")

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Open the change request and go there."""
        opened = roll_back(self.environment, **fields, by=self.caller)
        return redirect("portal:change-request", opened.number)

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url


class Unpin(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/unpin/``."""

    form_name = "unpin_form"

    def form(self, data: Any = None) -> ReasonForm:
        """Return the form with what was typed."""
        return ReasonForm(data, auto_id="id_unpin_%s")

    def act(self, fields: dict[str, Any]) -> str:
        """Unpin it."""
        unpin(self.environment, **fields, by=self.caller)
        return "The environment may change again."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url


def _name_of(image: str) -> str:
    """Return the last part of an image's repository, by which a project mostly calls it."""
    return image.partition("@")[0].rpartition("/")[2].partition(":")[0]


class SeenLive(EnvironmentPage):
    """``/projects/<slug>/environments/<name>/seen/``: what is seen there now, for an open page, for htmx."""

    template_name = "deployments/seen.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Answer 204 when nothing changed."""
        context = self._seen(runs_in(self.environment.pk))
        if context["seen"] is None or request.GET.get("version") == context["seen_version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        page = {"project": self.project, "environment": self.environment}
        return render(request, self.template_name, {**page, **context})


class LockEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/lock/``."""

    form_name = "lock_form"

    def form(self, data: Any = None) -> LockForm:
        """Return the form with what was typed."""
        return LockForm(data)

    def act(self, fields: dict[str, Any]) -> str:
        """Hold it."""
        lock_environment(self.environment, **fields, by=self.caller)
        return f"{self.environment.name} is locked. Nothing begins here until it is unlocked."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url


class UnlockEnvironment(PageAction, EnvironmentPage):
    """``/projects/<slug>/environments/<name>/unlock/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Let go on what waits."""
        unlock_environment(self.environment, by=self.caller)
        return f"{self.environment.name} is unlocked. What waited for it goes on."

    def back(self) -> str:
        """Return the environment's page."""
        return self.environment_url
