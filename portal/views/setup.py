"""Views for the project setup wizard."""

from http import HTTPStatus
from typing import Any
from zlib import crc32

from django import forms
from django.contrib import messages
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.secrets.form_page import CredentialAction
from catalog.views.preview import Preview, PreviewMixin
from catalog.views.projects import ProjectPage
from deployments.observation.location import is_observed
from integrations.ci_identity.pipelines.snippet import build_snippet
from portal.setup.registry import get_setup_steps
from portal.setup.state import SetupState
from portal.setup.step import OneTimeResult, SetupStep


class SetupPage(ProjectPage):
    """``/projects/<slug>/set-up/``."""

    template_name = "portal/setup.html"

    def get_state(self) -> SetupState:
        """Return the project's current configuration."""
        query, step = self.request.GET, self.kwargs.get("step")
        return SetupState(
            self.project,
            self.caller,
            self.permissions,
            chose_model_path="model" in query or step == "registry",
            chose_no_registry="no-registry" in query or step == "pipeline-model",
            chosen_model=self.request.POST.get("model") or query.get("model", ""),
        )

    def can_complete(self, step: SetupStep) -> bool:
        """Return whether the user has the step's permission in at least one environment.

        The actions check each environment.
        """
        return self.permissions.has(
            step.required_permission
        ) or self.permissions.has_in_any_environment(step.required_permission)

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 to a polling request if nothing changed."""
        context = self.get_context()
        if request.GET.get("version") == context["version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        return render(request, self.template_name, context)

    def get_context(self) -> dict[str, Any]:
        """Show all steps and highlight the first incomplete one."""
        state = self.get_state()
        statuses = [
            (step, step.get_progress(state)) for step in get_setup_steps() if step.is_shown(state)
        ]
        current_step = next(
            (step for step, progress in statuses if not (progress.is_done or progress.is_optional)),
            None,
        )
        return {
            **super().get_context(),
            "steps": [
                {
                    "step": step,
                    "standing": progress,
                    "is_next": step is current_step,
                    "may": self.can_complete(step) and not self.project.archived_at,
                    "form": step.get_form(state),
                }
                for step, progress in statuses
            ],
            "is_done": state.first_final_deployment is not None,
            "report_only": next((row for row in state.final_environments if row.report_only), None),
            "unwatched": [
                row
                for row in state.final_environments
                if (target := getattr(row, "target", None)) and not is_observed(target)
            ],
            "is_model_path": state.is_model_path,
            "has_builds": state.has_builds,
            "may_skip_ahead": bool(state.policies or state.helm_targets),
            "snippet": build_snippet(self.project)
            if state.has_ci_credential and not state.has_builds
            else None,
            "waits": any(progress.is_pending for _, progress in statuses),
            "version": f"{crc32(repr([progress for _, progress in statuses]).encode()):08x}",
        }

    def get_success_url(self) -> str:
        return reverse("portal:set-up", args=[self.project.slug])


class SubmitSetupStep(PreviewMixin, CredentialAction, SetupPage):
    """``/projects/<slug>/set-up/<step>/``."""

    @cached_property
    def step(self) -> SetupStep:
        match = next(
            (candidate for candidate in get_setup_steps() if candidate.name == self.kwargs["step"]),
            None,
        )
        if match is None:
            raise Http404("Setup step not found.")
        return match

    def get_form(self, data: Any = None) -> forms.Form | None:
        if not self.can_complete(self.step):
            self.require_permission(self.step.required_permission)
        return self.step.get_form(self.get_state(), data)

    def build_preview(self, fields: dict[str, Any]) -> Preview | None:
        return self.step.build_preview(self.get_state(), fields)

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        result = self.step.submit(self.get_state(), fields)
        if not isinstance(result, OneTimeResult):
            return result
        if result.message:
            messages.success(self.request, result.message)
        response = self.render_page(HTTPStatus.CREATED, **result.context)
        response["Cache-Control"] = "no-store"
        return response

    def render_page(self, status: int = HTTPStatus.OK, **overrides: Any) -> HttpResponse:
        """Render a submitted form inside its own step, without the polling that would replace it."""
        invalid_form = overrides.pop("form", None)
        if invalid_form is not None:
            overrides["waits"] = False
            overrides["steps"] = [
                item | {"form": invalid_form, "is_next": True, "is_invalid": True}
                if item["step"] is self.step
                else item
                for item in self.get_context()["steps"]
            ]
        return super().render_page(status, **overrides)
