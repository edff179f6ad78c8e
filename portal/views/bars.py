"""Quarantine pages: the list, and each quarantine's blocked requests and affected environments."""

from typing import Any

from django import forms
from django.db.models import QuerySet
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Bar, Project
from catalog.permissions import Permission, PortalPermission, allowed, allowed_portal
from catalog.views.page import Page, PageAction
from catalog.views.paging import slice_of
from deployments.barred import barred_places
from releases.actions.lift_bar import lift_bar
from releases.bars import containing
from releases.forms.bars import LiftForm
from releases.models import ChangeRequest
from releases.rows import SHOWN_WITH, held_up_by, row_of
from releases.states import OPEN

PAGE_SIZE = 25
MOST = 50


class BarsPage(Page):
    """``/bars/``."""

    template_name = "portal/bars.html"

    def context(self) -> dict[str, Any]:
        """List all quarantines, including removed ones, newest first."""
        page_slice = slice_of(_visible(self), self.request, descending=True, size=PAGE_SIZE)
        return {"shown": page_slice}


class BarPage(Page):
    """``/bars/<id>/``."""

    template_name = "portal/bar.html"

    @cached_property
    def bar(self) -> Bar:
        """The quarantine in the URL. Raises 404 if the user cannot see it."""
        return get_object_or_404(_visible(self), pk=self.kwargs["pk"])

    def back(self) -> str:
        return reverse("portal:bar", args=[self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        """Show the reason, the blocked requests and the affected environments."""
        quarantine = get_object_or_404(
            _visible(self), pk=self.bar.pk
        )  # Reload after a failed action.
        is_active = quarantine.lifted_at is None
        visible_projects = Project.objects.visible_to(self.caller)
        projects = (
            visible_projects
            if quarantine.everywhere
            else visible_projects.filter(pk=quarantine.project_id)
        )
        blocked = ChangeRequest.objects.filter(containing(quarantine.digest), project__in=projects)
        return {
            "bar": quarantine,
            "crumbs": [("Quarantine", reverse("portal:bars"))],
            "places": [
                affected.environment
                for affected in (barred_places(lambda: projects) if is_active else [])
                if quarantine.pk in {match.bar.pk for match in affected.bars}
            ],
            "stopped": [
                row_of(request, ask=held_up_by(request))
                for request in blocked.filter(state__in=OPEN)
                .select_related(*SHOWN_WITH)
                .order_by("-number")[:MOST]
            ]
            if is_active
            else [],
            "form": LiftForm() if is_active and self._may_lift(quarantine) else None,
        }

    def _may_lift(self, quarantine: Bar) -> bool:
        if quarantine.everywhere and not allowed_portal(
            self.caller, PortalPermission.BAR_EVERYWHERE
        ):
            return False
        return allowed(self.caller, Permission.BAR_CONTENT, quarantine.project)


class LiftBar(PageAction, BarPage):
    """``/bars/<id>/lift/``."""

    def form(self, data: Any = None) -> forms.Form:
        return LiftForm(data)

    def act(self, fields: dict[str, Any]) -> str:
        lift_bar(self.bar, **fields, by=self.caller)
        return "Quarantine removed. Blocked requests continue once they are approved again."


def _visible(page: Page) -> "QuerySet[Bar]":
    quarantines = Bar.objects.redacted_for(page.caller)
    return quarantines.select_related("project", "barred_by", "lifted_by")
