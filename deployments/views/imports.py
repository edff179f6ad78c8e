"""The page that imports an environment's live state."""

from typing import Any

from django import forms
from django.http import HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.permissions import Permission
from catalog.views.page import FormPage, PageAction
from catalog.views.projects import BaseEnvironmentPage
from common.canonical import canonical_digest
from deployments.actions.import_live_state import import_live_state, request_inventory
from deployments.errors import ImportRefused, LiveStateNotRead
from deployments.forms import ReasonForm
from deployments.models import TargetTest
from deployments.targets.importing.permissions import require_import_permission
from deployments.targets.importing.plan import plan_import
from deployments.targets.importing.readings import get_inventory, get_watched_target
from deployments.targets.model_offers import list_unbound_model_references


class ImportForm(ReasonForm):
    """The reason for an import, and the digest of what the page showed."""

    plan_digest = forms.CharField(required=False, max_length=71, widget=forms.HiddenInput)

    def __init__(self, data: Any = None) -> None:
        super().__init__(data)
        self.fields["reason"].widget.attrs["autofocus"] = True


class BaseImportPage(BaseEnvironmentPage):
    """Shows what an import would register, and polls while a worker reads it."""

    template_name = "deployments/import.html"

    def get_context(self) -> dict[str, Any]:
        require_import_permission(self.environment, self.caller)
        context = {
            **super().get_context(),
            "form": ImportForm(),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
            "cancel_url": self.environment_url,
        }
        tests = TargetTest.objects.filter(target__environment=self.environment)
        context["read_at"] = tests.values_list("asked_at", flat=True).first()
        try:
            target = get_watched_target(self.environment)
            plan = plan_import(target, get_inventory(target))
        except LiveStateNotRead:
            return {**context, "is_pending": True}
        except ImportRefused as refused:
            return {**context, "refusal": refused.message}
        return {
            **context,
            "plan": plan,
            "plan_digest": canonical_digest(plan),
            "model_offers": list_unbound_model_references(target),
        }

    def get_success_url(self) -> str:
        return reverse("deployments:import", args=[self.project.slug, self.environment.name])


class ImportPage(FormPage, BaseImportPage):
    """``/projects/<slug>/environments/<name>/import/``."""

    form_class = ImportForm

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        change_request = import_live_state(self.environment, **fields, by=self.caller)
        return redirect("portal:change-request", change_request.number)


class ReadLiveState(PageAction, BaseImportPage):
    """``/projects/<slug>/environments/<name>/import/read/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Have a worker read the namespace again, and redirect to the import page."""
        request_inventory(self.environment, by=self.caller)
        return redirect(self.get_success_url())
