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
from common.forms.outdated import reject_if_outdated
from releases.actions.create_period import create_calendar_period
from releases.actions.remove_period import remove_calendar_period
from releases.actions.update_period import update_calendar_period
from releases.calendar.agenda import get_occurrences
from releases.calendar.permissions import CalendarAccess, get_calendar_access
from releases.changes.list_rows import LIST_RELATED_FIELDS, build_request_row, summarize_blockers
from releases.forms.calendar import CalendarPeriodForm, RemovePeriodForm, get_initial_period_values
from releases.models import ChangeRequest, Period, PeriodKind
from releases.states import ChangeRequestState
from releases.views.calendar import get_requested_date

MAX_UPCOMING_OCCURRENCES: Final = 5
MAX_WAITING_REQUESTS: Final = 20


class NewCalendarPeriodPage(FormPage):
    """``/calendar/new-freeze/`` and ``/calendar/new-window/``."""

    template_name = "catalog/project_form.html"
    kind: ClassVar[PeriodKind]

    @cached_property
    def calendar_access(self) -> CalendarAccess:
        """The user's calendar permissions. Raises if the user cannot manage any calendar."""
        access = get_calendar_access(self.caller)
        access.require_any()
        return access

    def get_form(self, data: Any = None) -> CalendarPeriodForm:
        return CalendarPeriodForm(
            data,
            kind=self.kind,
            projects=self.calendar_access.projects,
            everywhere=self.calendar_access.can_manage_all,
            initial=self.get_initial(),
        )

    def get_initial(self) -> dict[str, Any]:
        slug = self.request.GET.get("project")
        projects = self.calendar_access.projects.filter(slug=slug) if slug else ()
        return {
            **get_initial_period_values(on=get_requested_date(self.request)),
            "projects": [project.pk for project in projects],
            **({"tiers": tiers} if (tiers := self.request.GET.getlist("tier")) else {}),
        }

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        _ = self.calendar_access
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            **_FORM_TEXT[self.kind],
            "cancel_url": reverse("releases:calendar"),
        }

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Create the period and redirect to it."""
        return redirect(
            "releases:period", create_calendar_period(self.kind, **fields, by=self.caller).pk
        )


_FORM_TEXT: Final = {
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


class NewFreezePage(NewCalendarPeriodPage):
    """``/calendar/new-freeze/``."""

    kind = PeriodKind.FREEZE


class NewChangeWindowPage(NewCalendarPeriodPage):
    """``/calendar/new-window/``."""

    kind = PeriodKind.WINDOW


class CalendarPeriodPage(Page):
    """``/calendar/<id>/``."""

    template_name = "releases/calendar/restriction.html"

    @cached_property
    def period(self) -> Period:
        period = Period.objects.with_visible_scope(self.caller).filter(pk=self.kwargs["pk"]).first()
        if period is None:
            raise Http404("Freeze or change window not found.")
        return period

    def get_success_url(self) -> str:
        return reverse("releases:period", args=[self.period.pk])

    def get_context(self) -> dict[str, Any]:
        """Show the period, its upcoming occurrences and the requests that it blocks."""
        period, now = self.period, timezone.now()
        can_edit = period.lifted_at is None and get_calendar_access(self.caller).can_manage(period)
        waiting = ChangeRequest.objects.visible_to(self.caller).filter(
            period.affected_requests, state=ChangeRequestState.SCHEDULED
        )
        if period.over_at and period.kind == PeriodKind.FREEZE:
            # Requests scheduled after a freeze do not wait for it. They do wait for a new change
            # window.
            waiting = waiting.exclude(not_before__gte=period.over_at)
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            "period": period,
            "coming": get_occurrences(period, now, now + timedelta(days=400))[
                :MAX_UPCOMING_OCCURRENCES
            ],
            "waiting": [
                build_request_row(change_request, ask=summarize_blockers(change_request))
                for change_request in waiting.select_related(*LIST_RELATED_FIELDS).order_by(
                    "-number"
                )[:MAX_WAITING_REQUESTS]
            ],
            "may_change": can_edit,
            "form": self.get_removal_form() if can_edit else None,
        }

    def get_removal_form(self, data: Any = None) -> RemovePeriodForm:
        """Return the removal form, which can also remove freezes from the same import."""
        return RemovePeriodForm(data, others=Period.objects.from_same_import(self.period).count())


class EditCalendarPeriodPage(FormPage, CalendarPeriodPage):
    """``/calendar/<id>/edit/``."""

    template_name = "catalog/project_form.html"

    def get_form(self, data: Any = None) -> CalendarPeriodForm:
        access = get_calendar_access(self.caller)
        form = CalendarPeriodForm(
            data, kind=self.period.kind, projects=access.projects, everywhere=access.can_manage_all,
            initial=get_initial_period_values(self.period),
        )  # fmt: skip
        return reject_if_outdated(form)

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        if not get_calendar_access(self.caller).can_manage(self.period):
            raise NotPermitted(
                "You do not have permission to edit this freeze or change window. You must be "
                "able to manage the calendar of every project that it applies to."
            )
        return {
            "crumbs": [
                ("Calendar", reverse("releases:calendar")),
                (str(self.period), self.get_success_url()),
            ],
            "title": f"Edit {self.period}",
            "lead": "The previous values remain in the audit log.",
            "submit_label": "Save",
            "cancel_url": self.get_success_url(),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        if fields["starts_at"] is None:
            del fields["starts_at"]
        update_calendar_period(self.period, **fields, by=self.caller)
        return "Changes saved."


class RemoveCalendarPeriod(PageAction, CalendarPeriodPage):
    """``/calendar/<id>/lift/``."""

    def get_form(self, data: Any = None) -> RemovePeriodForm:
        return self.get_removal_form(data)

    def post(self, request: Any, **kwargs: Any) -> HttpResponse:
        _ = self.period  # raise 404 before validating the form
        return super().post(request, **kwargs)

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_calendar_period(self.period, **fields, by=self.caller)
        subject = "Imported freezes" if fields.get("together") else self.period.get_kind_display()
        return f"{subject} removed. Waiting changes can now continue."
