"""Pages that create, show, edit and remove freezes and change windows."""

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
        """The user's calendar permissions. Raises if the user cannot manage any calendar."""
        access = set_by(self.caller)
        access.require_anything()
        return access

    def form(self, data: Any = None) -> PeriodForm:
        return PeriodForm(
            data,
            kind=self.kind,
            projects=self.settable.projects,
            everywhere=self.settable.everywhere,
            initial=self.first_values(),
        )

    def first_values(self) -> dict[str, Any]:
        slug = self.request.GET.get("project")
        projects = self.settable.projects.filter(slug=slug) if slug else ()
        return {
            **first_values(on=day_asked(self.request)),
            "projects": [project.pk for project in projects],
            **({"tiers": tiers} if (tiers := self.request.GET.getlist("tier")) else {}),
        }

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        _ = self.settable
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            **_WORDS[self.kind],
            "cancel_url": reverse("releases:calendar"),
        }

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Create the period and redirect to it."""
        return redirect("releases:period", set_period(self.kind, **fields, by=self.caller).pk)


_WORDS: Final = {
    PeriodKind.FREEZE: {
        "title": "New freeze",
        "lead": "No deployments start during a freeze. Waiting changes continue automatically when it ends.",
        "submit_label": "Create freeze",
    },
    PeriodKind.WINDOW: {
        "title": "New change window",
        "lead": (
            "Planned changes start only during a change window. Rollbacks and emergency changes "
            "are exempt. After the last occurrence, planned changes stay blocked until you add "
            "another window or remove this one."
        ),
        "submit_label": "Create change window",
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
        period = Period.objects.as_seen_by(self.caller).filter(pk=self.kwargs["pk"]).first()
        if period is None:
            raise Http404("Freeze or change window not found.")
        return period

    def back(self) -> str:
        return reverse("releases:period", args=[self.period.pk])

    def context(self) -> dict[str, Any]:
        """Show the period, its upcoming occurrences and the requests that it blocks."""
        period, now = self.period, timezone.now()
        can_edit = period.lifted_at is None and set_by(self.caller).may(period)
        waiting = ChangeRequest.objects.visible_to(self.caller).filter(
            period.concerned, state=ChangeRequestState.SCHEDULED
        )
        if period.over_at and period.kind == PeriodKind.FREEZE:
            # Requests scheduled after a freeze do not wait for it. They do wait for a new change
            # window.
            waiting = waiting.exclude(not_before__gte=period.over_at)
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            "period": period,
            "coming": times_of(period, now, now + timedelta(days=400))[:COMING],
            "waiting": [
                row_of(change_request, ask=held_up_by(change_request))
                for change_request in waiting.select_related(*SHOWN_WITH).order_by("-number")[
                    :WAITING
                ]
            ],
            "may_change": can_edit,
            "form": self.lift_form() if can_edit else None,
        }

    def lift_form(self, data: Any = None) -> LiftPeriodForm:
        """Return the removal form, which can also remove freezes from the same import."""
        return LiftPeriodForm(data, others=Period.objects.taken_beside(self.period).count())


class ChangePeriod(FormPage, PeriodPage):
    """``/calendar/<id>/edit/``."""

    template_name = "catalog/project_form.html"

    def form(self, data: Any = None) -> PeriodForm:
        access = set_by(self.caller)
        return PeriodForm(
            data, kind=self.period.kind, projects=access.projects, everywhere=access.everywhere,
            initial=first_values(self.period),
        )  # fmt: skip

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        if not set_by(self.caller).may(self.period):
            raise NotPermitted(
                "You do not have permission to edit this freeze or change window. You must be "
                "able to manage the calendar of every project that it applies to."
            )
        return {
            "crumbs": [("Calendar", reverse("releases:calendar")), (str(self.period), self.back())],
            "title": f"Edit {self.period}",
            "lead": "The previous values remain in the audit log.",
            "submit_label": "Save",
            "cancel_url": self.back(),
        }

    def act(self, fields: dict[str, Any]) -> str:
        if fields["starts_at"] is None:
            del fields["starts_at"]
        change_period(self.period, **fields, by=self.caller)
        return "Changes saved."


class LiftPeriod(PageAction, PeriodPage):
    """``/calendar/<id>/lift/``."""

    def form(self, data: Any = None) -> LiftPeriodForm:
        return self.lift_form(data)

    def post(self, request: Any, **kwargs: Any) -> HttpResponse:
        _ = self.period  # raise 404 before validating the form
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        lift_period(self.period, **fields, by=self.caller)
        subject = "Imported freezes" if fields.get("together") else self.period.get_kind_display()
        return f"{subject} removed. Waiting changes can now continue."
