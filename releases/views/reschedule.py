"""The page that reschedules a change request."""

from typing import Any

from django import forms

from catalog.zones import format_local_time
from common.forms.outdated import reject_if_outdated
from releases.actions.reschedule import reschedule
from releases.calendar.start_times import NEXT_CHANGE_WINDOW, require_may_reschedule
from releases.forms.reschedule import RescheduleForm
from releases.views.request_form_page import ChangeRequestFormPage


class Reschedule(ChangeRequestFormPage):
    """``/change-requests/CR-12/reschedule/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return reject_if_outdated(
            RescheduleForm(data, initial={"not_before": self.change_request.not_before})
        )

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        request = self.change_request
        require_may_reschedule(request, self.caller)
        return {
            **super().get_context(),
            "title": f"Reschedule {request.label}",
            "lead": "Approvers approve the start time with the change, so a new time invalidates "
            "existing approvals. Freezes, change windows and locks still apply.",
            "submit_label": "Reschedule request",
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Reschedule, and report the earliest start that the calendar allows."""
        when = NEXT_CHANGE_WINDOW if fields.pop("next_window") else ""
        request = reschedule(self.change_request.number, **fields, when=when, by=self.caller)
        if request.held_until:
            return f"{request.label} starts on {format_local_time(request.held_until)} at the earliest."
        return f"{request.label} starts as soon as it is approved and nothing blocks it."
