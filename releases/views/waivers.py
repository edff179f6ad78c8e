"""The register of waivers, and the form that waives a gate."""

from typing import Any

from django import forms
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property
from django.utils.text import Truncator

from audit.errors import NotRecordable
from catalog.errors import DomainError
from catalog.models import the_portal
from catalog.permissions import Permission, allowed, require
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.paging import slice_of
from releases.actions.end_waiver import end_waiver
from releases.actions.reevaluate import reevaluate
from releases.actions.waive import waivable, waive
from releases.errors import StaleStatement
from releases.forms.waivers import EndWaiverForm, WaiveForm
from releases.models import ChangeRequest, Waiver
from releases.models.waiver import WaiverQuerySet

PAGE_SIZE = 25


class WaiversPage(Page):
    """``/waivers/``; with ``?standing=1`` only those that hold now."""

    template_name = "releases/waivers.html"

    def context(self) -> dict[str, Any]:
        """List them, newest first."""
        only_standing = self.request.GET.get("standing") == "1"
        waivers = _visible(self)
        if only_standing:
            waivers = waivers.standing()
        shown = slice_of(waivers, self.request, descending=True, size=PAGE_SIZE)
        return {"shown": shown, "only_standing": only_standing}


class WaiverPage(Page):
    """``/waivers/<id>/``."""

    template_name = "releases/waiver.html"

    @cached_property
    def waiver(self) -> Waiver:
        """The waiver of the address; 404 for one that may not be seen."""
        return get_object_or_404(_visible(self), pk=self.kwargs["pk"])

    def back(self) -> str:
        """Return the address of this page."""
        return reverse("releases:waiver", args=[self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        """Show what was accepted, by whom and why."""
        waiver = get_object_or_404(_visible(self), pk=self.waiver.pk)
        may_end = allowed(self.caller, Permission.WAIVE_GATE, waiver.environment)
        return {
            "waiver": waiver,
            "crumbs": [("Waivers", reverse("releases:waivers"))],
            "form": EndWaiverForm() if waiver.is_standing and may_end else None,
        }


class EndWaiver(PageAction, WaiverPage):
    """``/waivers/<id>/end/``."""

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with what was typed."""
        return EndWaiverForm(data)

    def act(self, fields: dict[str, Any]) -> str:
        """End it."""
        end_waiver(self.waiver, **fields, by=self.caller)
        return "The waiver has ended."


class WaiveGate(FormPage):
    """``/change-requests/CR-12/waive/``."""

    template_name = "catalog/project_form.html"

    @cached_property
    def change_request(self) -> ChangeRequest:
        """The request of the address; 404 for one that may not be seen."""
        visible = ChangeRequest.objects.visible_to(self.caller)
        return get_object_or_404(
            visible.select_related("environment__project", "release", "statement"),
            pk=self.kwargs["number"],
        )

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with the gates that hold it up."""
        request = self.change_request
        versions = request.release.artifact_versions.select_related("artifact")
        return WaiveForm(
            data,
            gates=[
                (name, f"{name}: {Truncator(says).chars(200)}")
                for name, says in waivable(request).items()
            ],
            versions=[(each.pk, f"{each}, wherever it is asked for there") for each in versions],
            label=request.label,
            statement_digest=request.statement.digest if request.statement else "",
        )

    def refused(self, error: DomainError | NotRecordable, form: forms.Form | None) -> HttpResponse:
        """Keep what was typed; if the gates changed meanwhile, show their current results."""
        if isinstance(error, StaleStatement):
            reevaluate(self.change_request.number, by=the_portal())
            self.change_request.refresh_from_db()
            data = self.request.POST.copy()
            data["statement_digest"] = str(error.extra["statement_digest"])
            form = self.form(data)
            form.full_clean()
        return super().refused(error, form)

    def context(self) -> dict[str, Any]:
        """Refuse the form to those who may not use it."""
        request = self.change_request
        require(Permission.WAIVE_GATE, self.caller, request.environment)
        return {
            "title": f"Waive a gate of {request.label}",
            "lead": "The waiver covers the gate's current findings until it expires. New or worse findings "
            "block again. Approvers see the waiver and approve it with the change.",
            "submit_label": "Waive it",
            "cancel_url": self.back(),
            "crumbs": [("Change requests", "/change-requests/"), (request.label, self.back())],
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Waive it."""
        made = waive(self.change_request.number, **fields, by=self.caller)
        return f"The gate {made.gate} is waived."

    def back(self) -> str:
        """Return the address of the change request."""
        return reverse("portal:change-request", args=[self.kwargs["number"]])


def _visible(page: Page) -> WaiverQuerySet:
    return Waiver.objects.visible_to(page.caller).select_related(
        "environment__project",
        "artifact_version__artifact",
        "change_request",
        "waived_by",
        "ended_by",
    )
