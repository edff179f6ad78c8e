"""What is barred: the list, and of each bar what it stopped and where its content runs."""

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
        """List them, newest first; the lifted ones too."""
        shown = slice_of(_visible(self), self.request, descending=True, size=PAGE_SIZE)
        return {"shown": shown}


class BarPage(Page):
    """``/bars/<id>/``."""

    template_name = "portal/bar.html"

    @cached_property
    def bar(self) -> Bar:
        """The bar of the address; 404 for one that may not be seen."""
        return get_object_or_404(_visible(self), pk=self.kwargs["pk"])

    def back(self) -> str:
        """Return the address of this page."""
        return reverse("portal:bar", args=[self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        """Show why, what it stopped, and where its content runs."""
        bar = get_object_or_404(_visible(self), pk=self.bar.pk)  # as it is after a refused action
        is_standing = bar.lifted_at is None
        mine = Project.objects.visible_to(self.caller)
        where = mine if bar.everywhere else mine.filter(pk=bar.project_id)
        stopped = ChangeRequest.objects.filter(containing(bar.digest), project__in=where)
        return {
            "bar": bar,
            "crumbs": [("Barred", reverse("portal:bars"))],
            "places": [
                place.environment
                for place in (barred_places(lambda: where) if is_standing else [])
                if bar.pk in {each.bar.pk for each in place.bars}
            ],
            "stopped": [
                row_of(each, ask=held_up_by(each))
                for each in stopped.filter(state__in=OPEN)
                .select_related(*SHOWN_WITH)
                .order_by("-number")[:MOST]
            ]
            if is_standing
            else [],
            "form": LiftForm() if is_standing and self._may_lift(bar) else None,
        }

    def _may_lift(self, bar: Bar) -> bool:
        if bar.everywhere and not allowed_portal(self.caller, PortalPermission.BAR_EVERYWHERE):
            return False
        return allowed(self.caller, Permission.BAR_CONTENT, bar.project)


class LiftBar(PageAction, BarPage):
    """``/bars/<id>/lift/``."""

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with what was typed."""
        return LiftForm(data)

    def act(self, fields: dict[str, Any]) -> str:
        """Lift it."""
        lift_bar(self.bar, **fields, by=self.caller)
        return "The bar is lifted. What it stopped goes on once everybody has signed again."


def _visible(page: Page) -> "QuerySet[Bar]":
    bars = Bar.objects.redacted_for(page.caller)
    return bars.select_related("project", "barred_by", "lifted_by")
