"""Restore recovery: list deployments missing from a restored database and confirm the live state."""

from typing import Any

from django.http import Http404
from django.urls import reverse

from audit.integrity.restores import get_restore_blocker
from catalog.permissions import is_administrator
from catalog.views.page import Page, PageAction
from deployments.actions.confirm_live_state import confirm_live_state
from deployments.live_state.after_restore import get_restore_impact
from releases.changes.list_rows import LIST_RELATED_FIELDS, build_request_row


class RestoreRecoveryPage(Page):
    """``/after-restore/``: for administrators only."""

    template_name = "portal/restore_recovery.html"

    def get_success_url(self) -> str:
        return reverse("portal:after-restore")

    def get_context(self) -> dict[str, Any]:
        """List the lost deployments and the change requests that they supersede."""
        if not is_administrator(self.caller):
            raise Http404
        if not get_restore_blocker():
            return {"is_held": False}
        impact = get_restore_impact()
        return {
            "is_held": True,
            "lost": impact.lost,
            "overtaken": [
                build_request_row(request)
                for request in impact.overtaken.select_related(*LIST_RELATED_FIELDS)
            ],
        }


class ConfirmLiveState(PageAction, RestoreRecoveryPage):
    """``/after-restore/confirm/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Confirm the live state and resume deployments."""
        return confirm_live_state(by=self.caller)
