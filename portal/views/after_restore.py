"""Restore recovery: list deployments missing from a restored database and confirm the live state."""

from typing import Any

from django.http import Http404
from django.urls import reverse

from audit.completeness.restores import why_nothing_begins
from catalog.permissions import administers
from catalog.views.page import Page, PageAction
from deployments.actions.confirm_what_runs import confirm_what_runs
from deployments.after_restore import consequences
from releases.rows import SHOWN_WITH, row_of


class AfterRestorePage(Page):
    """``/after-restore/``: for administrators only."""

    template_name = "portal/after_restore.html"

    def back(self) -> str:
        return reverse("portal:after-restore")

    def context(self) -> dict[str, Any]:
        """List the lost deployments and the change requests that they supersede."""
        if not administers(self.caller):
            raise Http404
        if not why_nothing_begins():
            return {"is_held": False}
        impact = consequences()
        return {
            "is_held": True,
            "lost": impact.lost,
            "overtaken": [
                row_of(request) for request in impact.overtaken.select_related(*SHOWN_WITH)
            ],
        }


class ConfirmWhatRuns(PageAction, AfterRestorePage):
    """``/after-restore/confirm/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Confirm the live state and resume deployments."""
        return confirm_what_runs(by=self.caller)
