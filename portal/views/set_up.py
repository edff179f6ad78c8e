"""Views for the project setup wizard."""

from http import HTTPStatus
from typing import Any
from zlib import crc32

from django import forms
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.views.page import PageAction
from catalog.views.projects import ProjectPage
from portal.set_up.registry import known_steps
from portal.set_up.situation import Situation
from portal.set_up.step import Shown, Step


class SetUpPage(ProjectPage):
    """``/projects/<slug>/set-up/``."""

    template_name = "portal/set_up.html"

    def situation(self) -> Situation:
        """Return the project's current configuration."""
        return Situation(self.project, self.caller, self.permissions)

    def may(self, step: Step) -> bool:
        """Return whether the user has the step's permission in at least one environment.

        The actions check each environment.
        """
        return self.permissions.may(step.needs) or self.permissions.anywhere(step.needs)

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 to a polling request if nothing changed."""
        context = self.context()
        if request.GET.get("version") == context["version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        return render(request, self.template_name, context)

    def context(self) -> dict[str, Any]:
        """Show all steps and highlight the first incomplete one."""
        state = self.situation()
        statuses = [(step, step.standing(state)) for step in known_steps()]
        current_step = next((step for step, progress in statuses if not progress.is_done), None)
        return {
            **super().context(),
            "steps": [
                {
                    "step": step,
                    "standing": progress,
                    "is_next": step is current_step,
                    "may": self.may(step) and not self.project.archived_at,
                    "form": step.form(state),
                }
                for step, progress in statuses
            ],
            "is_done": current_step is None,
            "waits": any(progress.waits for _, progress in statuses),
            "version": f"{crc32(repr([progress for _, progress in statuses]).encode()):08x}",
        }

    def back(self) -> str:
        return reverse("portal:set-up", args=[self.project.slug])


class DoStep(PageAction, SetUpPage):
    """``/projects/<slug>/set-up/<step>/``."""

    @cached_property
    def step(self) -> Step:
        """The step in the URL."""
        match = next(
            (candidate for candidate in known_steps() if candidate.name == self.kwargs["step"]),
            None,
        )
        if match is None:
            raise Http404("Setup step not found.")
        return match

    def form(self, data: Any = None) -> forms.Form | None:
        if not self.may(self.step):
            self.require(self.step.needs)
        return self.step.form(self.situation(), data)

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        result = self.step.act(self.situation(), fields)
        if not isinstance(result, Shown):
            return result
        response = self.show(HTTPStatus.CREATED, **result.context)
        response["Cache-Control"] = "no-store"
        return response

    def show(self, status: int = HTTPStatus.OK, **overrides: Any) -> HttpResponse:
        """Render an invalid form inside its own step."""
        invalid_form = overrides.pop("form", None)
        if invalid_form is not None:
            overrides["steps"] = [
                item | {"form": invalid_form, "is_next": True}
                if item["step"] is self.step
                else item
                for item in self.context()["steps"]
            ]
        return super().show(status, **overrides)
