"""The CI gates page: a project's connections and their gate requests."""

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
        """Limit the environment choices to the project."""
        return ConnectForm(data, environments=self.project.environments.in_use())

    def context(self) -> dict[str, Any]:
        """List the connections and the newest gate requests."""
        gates = GateConnection.objects.filter(project=self.project, ended_at=None).select_related(
            "environment"
        )
        gate_requests = GateRequest.objects.filter(connection__project=self.project)
        page = slice_of(gate_requests.select_related("connection"), self.request, descending=True)
        webhook_base_url = f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/gate-calls/"
        systems = known_systems()
        return {
            **super().context(),
            "gates": [
                (gate, systems[gate.system].title, "secret" in systems[gate.system].needs)
                for gate in gates
            ],
            "calls_url": webhook_base_url,
            "shown": page,
            "questions": [(row, systems[row.connection.system].title) for row in page.rows],
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
        }

    def act(self, fields: dict[str, Any]) -> str:
        connect(self.project, **fields, by=self.caller)
        return "CI system connected."

    def back(self) -> str:
        return reverse("deployment_gates:gates", args=[self.project.slug])


class Disconnect(GatesPage):
    """``/projects/<slug>/gates/<pk>/disconnect/``."""

    form_class = None

    def form(self, data: Any = None) -> None:
        """Disconnecting needs no form."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect users who arrive here after signing in again."""
        return redirect(self.back())

    def act(self, fields: dict[str, Any]) -> str:
        disconnect(self.kwargs["pk"], by=self.caller)
        return "CI system disconnected."
