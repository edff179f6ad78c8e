"""The pages of freezes and change windows: set, read, change and lift one."""

from datetime import timedelta
from typing import Any, ClassVar, Final

from django.http import Http404, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from catalog.errors import NotPermitted
from catalog.views.page import FormPage, Page, PageAction
from releases.actions.change_period import change_period
from releases.actions.lift_period import lift_period
from releases.actions.set_period import set_period
from releases.calendar.agenda import times_of
from releases.calendar.settable import Settable, set_by
from releases.forms.calendar import LiftPeriodForm, PeriodForm, first_values
from releases.models import ChangeRequest, Period, PeriodKind
from releases.rows import SHOWN_WITH, held_up_by, row_of
from releases.states import ChangeRequestState
from releases.views.calendar import day_asked

COMING: Final = 5
WAITING: Final = 20


class NewPeriod(FormPage):
    """``/calendar/new-freeze/`` and ``/calendar/new-window/``."""

    template_name = "catalog/project_form.html"
    kind: ClassVar[PeriodKind]

    @cached_property
    def settable(self) -> Settable:
        """For what whoever looks may set one."""
        found = set_by(self.caller)
        found.require_anything()
        return found

    def form(self, data: Any = None) -> PeriodForm:
        """Begin now, for a day."""
        return PeriodForm(
            data,
            kind=self.kind,
            projects=self.settable.projects,
            everywhere=self.settable.everywhere,
            initial=self.first_values(),
        )

    def first_values(self) -> dict[str, Any]:
        """Return what the form begins with."""
        named = self.request.GET.get("project")
        chosen = self.settable.projects.filter(slug=named) if named else ()
        return {
            **first_values(on=day_asked(self.request)),
            "projects": [project.pk for project in chosen],
            **({"tiers": tiers} if (tiers := self.request.GET.getlist("tier")) else {}),
        }

    def context(self) -> dict[str, Any]:
        """Refuse those who may set none before they have typed anything."""
        _ = self.settable
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            **_WORDS[self.kind],
            "cancel_url": reverse("releases:calendar"),
        }

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Set it, and go there."""
        return redirect("releases:period", set_period(self.kind, **fields, by=self.caller).pk)


_WORDS: Final = {
    PeriodKind.FREEZE: {
        "title": "Freeze",
        "lead": "No change begins there while it lasts. What waits goes on by itself afterwards.",
        "submit_label": "Freeze",
    },
    PeriodKind.WINDOW: {
        "title": "New change window",
        "lead": "Planned changes begin there in its change windows only. Rollbacks and emergency changes do "
        "not wait for one. When the last window is over, nothing begins until you set another or lift it.",
        "submit_label": "Set the change window",
    },
}


class NewFreeze(NewPeriod):
    """``/calendar/new-freeze/``."""

    kind = PeriodKind.FREEZE


class NewWindow(NewPeriod):
    """``/calendar/new-window/``."""

    kind = PeriodKind.WINDOW


class PeriodPage(Page):
    """``/calendar/<id>/``."""

    template_name = "releases/calendar/period.html"

    @cached_property
    def period(self) -> Period:
        """The freeze or change window of the address."""
        found = Period.objects.as_seen_by(self.caller).filter(pk=self.kwargs["pk"]).first()
        if found is None:
            raise Http404("There is no such freeze or change window.")
        return found

    def back(self) -> str:
        """Return the page's own address."""
        return reverse("releases:period", args=[self.period.pk])

    def context(self) -> dict[str, Any]:
        """Show it, what comes of it, and what waits for it."""
        period, now = self.period, timezone.now()
        may = period.lifted_at is None and set_by(self.caller).may(period)
        waiting = ChangeRequest.objects.visible_to(self.caller).filter(
            period.concerned, state=ChangeRequestState.SCHEDULED
        )
        if period.over_at and period.kind == PeriodKind.FREEZE:
            # What begins later does not wait for it. It does wait for a new change window.
            waiting = waiting.exclude(not_before__gte=period.over_at)
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            "period": period,
            "coming": times_of(period, now, now + timedelta(days=400))[:COMING],
            "waiting": [
                row_of(each, ask=held_up_by(each))
                for each in waiting.select_related(*SHOWN_WITH).order_by("-number")[:WAITING]
            ],
            "may_change": may,
            "form": self.lift_form() if may else None,
        }

    def lift_form(self, data: Any = None) -> LiftPeriodForm:
        """Ask why, and whether what came with it is lifted as well."""
        return LiftPeriodForm(data, others=Period.objects.taken_beside(self.period).count())


class ChangePeriod(FormPage, PeriodPage):
    """``/calendar/<id>/edit/``."""

    template_name = "catalog/project_form.html"

    def form(self, data: Any = None) -> PeriodForm:
        """Begin with what is there."""
        may = set_by(self.caller)
        return PeriodForm(
            data, kind=self.period.kind, projects=may.projects, everywhere=may.everywhere,
            initial=first_values(self.period),
        )  # fmt: skip

    def context(self) -> dict[str, Any]:
        """Refuse those who may not change it before they have typed anything."""
        if not set_by(self.caller).may(self.period):
            raise NotPermitted("You may not change this: it is set by those who may set it.")
        return {
            "crumbs": [("Calendar", reverse("releases:calendar")), (str(self.period), self.back())],
            "title": f"Change the {self.period}",
            "lead": "The log keeps what it was before.",
            "submit_label": "Save",
            "cancel_url": self.back(),
        }

    def act(self, fields: dict[str, Any]) -> str:
        """Change it."""
        if fields["starts_at"] is None:
            del fields["starts_at"]
        change_period(self.period, **fields, by=self.caller)
        return "It is saved."


class LiftPeriod(PageAction, PeriodPage):
    """``/calendar/<id>/lift/``."""

    def form(self, data: Any = None) -> LiftPeriodForm:
        """Return the one of the page."""
        return self.lift_form(data)

    def post(self, request: Any, **kwargs: Any) -> HttpResponse:
        """Lift it."""
        _ = self.period  # 404 before anything else
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        """Call the action."""
        lift_period(self.period, **fields, by=self.caller)
        which = "They are" if fields.get("together") else "It is"
        return f"{which} lifted. What waited goes on."
