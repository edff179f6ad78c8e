"""Calendars of other programs: freezes taken from a file, and an address that shows ours in theirs."""

from typing import Any

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils import timezone

from catalog.views.page import FormPage, Page, PageAction
from releases.actions.import_freezes import import_freezes
from releases.actions.make_calendar_address import (
    make_calendar_address,
    reader_at,
    revoke_calendar_address,
)
from releases.calendar.from_ical import LARGEST
from releases.calendar.ical import CONTENT_TYPE, calendar_file
from releases.calendar.settable import set_by
from releases.forms.calendar import ImportForm
from releases.models import CalendarAddress


class ImportFreezes(FormPage):
    """``/calendar/import/``."""

    template_name = "catalog/project_form.html"

    def form(self, data: Any = None) -> ImportForm:
        """Ask for a file, and where the freezes are to hold."""
        may = set_by(self.caller)
        files = self.request.FILES if data is not None else None
        return ImportForm(data, files, projects=may.projects, everywhere=may.everywhere)

    def context(self) -> dict[str, Any]:
        """Refuse those who may set none before they have chosen anything."""
        set_by(self.caller).require_anything()
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            "title": "Freezes from another calendar",
            "lead": "Such as the holidays, or when the books are closed.",
            "submit_label": "Take them",
            "cancel_url": reverse("releases:calendar"),
        }

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Import the file, and show what became of each event."""
        file = fields.pop("file")
        result = import_freezes(
            file.read(LARGEST + 1),
            zone=timezone.get_current_timezone_name(),
            by=self.caller,
            **fields,
        )
        groups = [
            ("Created", result.created),
            ("Updated", result.updated),
            ("Removed", result.removed),
            ("Unchanged", result.unchanged),
        ]
        context = {"crumbs": [("Calendar", self.back())], "result": result, "groups": groups}
        return render(self.request, "releases/calendar/import_result.html", context)

    def back(self) -> str:
        """Return the calendar."""
        return reverse("releases:calendar")


class AddressPage(Page):
    """``/calendar/address/``: the calendar in somebody's own program."""

    template_name = "releases/calendar/address.html"

    def context(self) -> dict[str, Any]:
        """Say whether there is an address."""
        mine = CalendarAddress.objects.filter(person=self.caller, revoked_at=None)
        return {"crumbs": [("Calendar", reverse("releases:calendar"))], "address": mine.first()}

    def back(self) -> str:
        """Return the page's own address."""
        return reverse("releases:calendar-address")


class MakeAddress(PageAction, AddressPage):
    """``/calendar/address/new/``."""

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Make it, and show it this once."""
        secret = make_calendar_address(by=self.caller)
        url = self.request.build_absolute_uri(reverse("releases:calendar-file", args=[secret]))
        return self.show(url=url)


class RevokeAddress(PageAction, AddressPage):
    """``/calendar/address/revoke/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """Revoke it."""
        revoke_calendar_address(by=self.caller)
        return "The address is revoked. Programs that read it find nothing any more."


def calendar_at(_request: HttpRequest, secret: str) -> HttpResponse:
    """Answer a calendar program: ``/calendar/<secret>.ics``; the address is the permission."""
    reader = reader_at(secret)
    if reader is None:
        raise Http404("There is no such calendar.")
    answer = HttpResponse(calendar_file(reader), content_type=CONTENT_TYPE)
    answer["Cache-Control"] = "private, max-age=300"
    return answer
