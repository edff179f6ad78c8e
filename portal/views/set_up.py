"""The set-up of a project, from nothing to a release that runs."""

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
        """Return what is there now."""
        return Situation(self.project, self.caller, self.permissions)

    def may(self, step: Step) -> bool:
        """Return whether whoever looks may do it at least somewhere; the actions ask for each place."""
        return self.permissions.may(step.needs) or self.permissions.anywhere(step.needs)

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Answer 204 to an open page in which nothing changed."""
        context = self.context()
        if request.GET.get("version") == context["version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        return render(request, self.template_name, context)

    def context(self) -> dict[str, Any]:
        """Show every step; the first that is not done is the next one."""
        here = self.situation()
        standings = [(step, step.standing(here)) for step in known_steps()]
        following = next((step for step, standing in standings if not standing.is_done), None)
        return {
            **super().context(),
            "steps": [
                {
                    "step": step,
                    "standing": standing,
                    "is_next": step is following,
                    "may": self.may(step) and not self.project.archived_at,
                    "form": step.form(here),
                }
                for step, standing in standings
            ],
            "is_done": following is None,
            "waits": any(standing.waits for _, standing in standings),
            "version": f"{crc32(repr([standing for _, standing in standings]).encode()):08x}",
        }

    def back(self) -> str:
        """Return the address of the steps."""
        return reverse("portal:set-up", args=[self.project.slug])


class DoStep(PageAction, SetUpPage):
    """``/projects/<slug>/set-up/<step>/``."""

    @cached_property
    def step(self) -> Step:
        """The step that the address names."""
        found = next((each for each in known_steps() if each.name == self.kwargs["step"]), None)
        if found is None:
            raise Http404("There is no such step.")
        return found

    def form(self, data: Any = None) -> forms.Form | None:
        """Return the step's form with what was typed."""
        if not self.may(self.step):
            self.require(self.step.needs)
        return self.step.form(self.situation(), data)

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Do it."""
        done = self.step.act(self.situation(), fields)
        if not isinstance(done, Shown):
            return done
        response = self.show(HTTPStatus.CREATED, **done.context)
        response["Cache-Control"] = "no-store"
        return response

    def show(self, status: int = HTTPStatus.OK, **instead: Any) -> HttpResponse:
        """Put a form that was refused where its step is."""
        refused = instead.pop("form", None)
        if refused is not None:
            instead["steps"] = [
                each | {"form": refused, "is_next": True} if each["step"] is self.step else each
                for each in self.context()["steps"]
            ]
        return super().show(status, **instead)
