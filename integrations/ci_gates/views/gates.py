"""The CI gates page: a project's connections and their gate requests."""

from typing import Any, ClassVar

from django import forms
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.permissions import Permission
from catalog.secrets.form_page import CredentialFormPage, offer_secrets
from catalog.secrets.models import SecretSource
from catalog.views.pagination import paginate
from catalog.views.projects import ProjectPage
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.actions.disconnect import disconnect_ci_system
from integrations.ci_gates.actions.request_test import request_gate_test
from integrations.ci_gates.forms import GateConnectionForm
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.registry import get_ci_systems


class GatesPage(CredentialFormPage, ProjectPage):
    """``/projects/<slug>/gates/``."""

    template_name = "integrations/ci_gates.html"
    form_class: ClassVar[type[forms.Form] | None] = GateConnectionForm

    def get_form(self, data: Any = None) -> forms.Form | None:
        """Limit the environment choices to the project."""
        form = GateConnectionForm(data, environments=self.project.environments.in_use())
        return offer_secrets(form, [self.project], SecretSource.GATES, SecretSource.NOTIFICATIONS)

    def get_context(self) -> dict[str, Any]:
        """List the connections and the newest gate requests."""
        gates = GateConnection.objects.filter(project=self.project, ended_at=None).select_related(
            "environment"
        )
        gate_requests = GateRequest.objects.filter(connection__project=self.project)
        page = paginate(
            gate_requests.select_related("connection", "change_request"),
            self.request,
            descending=True,
        )
        webhook_base_url = f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/gate-calls/"
        systems = get_ci_systems()
        return {
            **super().get_context(),
            "gates": [
                (
                    gate,
                    systems[gate.system].title,
                    bool(gate.secret) and "secret" in systems[gate.system].required_fields,
                )
                for gate in gates
            ],
            "calls_url": webhook_base_url,
            "shown": page,
            "questions": [(row, systems[row.connection.system].title) for row in page.rows],
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        connect_ci_system(self.project, **fields, by=self.caller)
        return "CI system connected."

    def get_success_url(self) -> str:
        return reverse("deployment_gates:gates", args=[self.project.slug])


class ConnectionAction(GatesPage):
    """A button of one connection."""

    form_class = None

    def get_form(self, data: Any = None) -> None:
        """A button needs no form."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect users who arrive here after signing in again."""
        return redirect(self.get_success_url())


class GateTestAction(ConnectionAction):
    """``/projects/<slug>/gates/<pk>/test/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        request_gate_test(self.kwargs["pk"], by=self.caller)
        return "Connection test started."


class DisconnectGateAction(ConnectionAction):
    """``/projects/<slug>/gates/<pk>/disconnect/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        disconnect_ci_system(self.kwargs["pk"], by=self.caller)
        return "CI system disconnected."
