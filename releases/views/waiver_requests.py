"""Pages that request a waiver and decline the request."""

from typing import Any

from django import forms
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.permissions import Permission, require_permission
from catalog.views.page import FormPage
from releases.actions.decline_waiver_request import decline_waiver_request
from releases.actions.request_waiver import request_waiver
from releases.approvals.waiver_reviewers import describe_who_can_waive, require_may_request_waiver
from releases.forms.waivers import DeclineWaiverRequestForm, RequestWaiverForm, get_gate_choices
from releases.models import WaiverRequest
from releases.views.request_form_page import ChangeRequestFormPage


class RequestWaiver(ChangeRequestFormPage):
    """``/change-requests/CR-12/request-waiver/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        """Return the form, listing the gates that block the request."""
        gates = get_gate_choices(self.change_request, include_waived=False)
        return RequestWaiverForm(data, gates=gates, initial={"gate": self.request.GET.get("gate")})

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        request = self.change_request
        require_may_request_waiver(request, self.caller)
        return {
            **super().get_context(),
            "title": f"Request a waiver for {request.label}",
            "lead": describe_who_can_waive(request, besides=self.caller),
            "submit_label": "Request waiver",
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        request = request_waiver(self.change_request.number, **fields, by=self.caller)
        return f"You requested a waiver of the gate {request.gate}."


class DeclineWaiverRequest(FormPage):
    """``/waiver-requests/<id>/decline/``."""

    template_name = "catalog/project_form.html"
    form_class = DeclineWaiverRequestForm

    @cached_property
    def waiver_request(self) -> WaiverRequest:
        """The waiver request in the URL. Raises 404 if the user cannot view it."""
        visible = WaiverRequest.objects.visible_to(self.caller)
        related = visible.select_related("change_request__environment", "requested_by")
        return get_object_or_404(related, pk=self.kwargs["pk"])

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        request, change_request = self.waiver_request, self.waiver_request.change_request
        require_permission(Permission.WAIVE_GATE, self.caller, change_request.environment)
        return {
            "title": f"Decline the waiver of {request.gate}",
            "lead": f"{request.requested_by.display_name} wrote: “{request.reason}”",
            "submit_label": "Decline request",
            "cancel_url": self.get_success_url(),
            "crumbs": [
                ("Change requests", reverse("portal:changes")),
                (change_request.label, self.get_success_url()),
            ],
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        decline_waiver_request(self.waiver_request, **fields, by=self.caller)
        return "Waiver request declined."

    def get_success_url(self) -> str:
        return reverse("portal:change-request", args=[self.waiver_request.change_request_id])
