"""The CI systems whose jobs wait for a project's change requests, and what they asked."""

from typing import Any, ClassVar

from django import forms
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.permissions import Permission
from catalog.views.page import FormPage
from catalog.views.paging import slice_of
from catalog.views.projects import ProjectPage
from integrations.deployment_gates.actions.connect import connect
from integrations.deployment_gates.actions.disconnect import disconnect
from integrations.deployment_gates.forms import ConnectForm
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.registry import known_systems


class GatesPage(FormPage, ProjectPage):
    """``/projects/<slug>/gates/``."""

    template_name = "deployment_gates/gates.html"
    form_class: ClassVar[type[forms.Form] | None] = ConnectForm

    def form(self, data: Any = None) -> forms.Form | None:
        """Offer the project's own environments."""
        return ConnectForm(data, environments=self.project.environments.in_use())

    def context(self) -> dict[str, Any]:
        """List both, newest questions first."""
        gates = GateConnection.objects.filter(project=self.project, ended_at=None).select_related(
            "environment"
        )
        asked = GateRequest.objects.filter(connection__project=self.project)
        shown = slice_of(asked.select_related("connection"), self.request, descending=True)
        calls = f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/gate-calls/"
        systems = known_systems()
        return {
            **super().context(),
            "gates": [
                (each, systems[each.system].title, "secret" in systems[each.system].needs)
                for each in gates
            ],
            "calls_url": calls,
            "shown": shown,
            "questions": [(each, systems[each.connection.system].title) for each in shown.rows],
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Connect it."""
        connect(self.project, **fields, by=self.caller)
        return "It is connected."

    def back(self) -> str:
        """Return this page."""
        return reverse("deployment_gates:gates", args=[self.project.slug])


class Disconnect(GatesPage):
    """``/projects/<slug>/gates/<pk>/disconnect/``."""

    form_class = None

    def form(self, data: Any = None) -> None:
        """Ask nothing."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Lead whoever signed in again on the way here to the page itself."""
        return redirect(self.back())

    def act(self, fields: dict[str, Any]) -> str:
        """Disconnect it."""
        disconnect(self.kwargs["pk"], by=self.caller)
        return "It is disconnected."
