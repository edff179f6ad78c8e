"""Pages that import freezes from iCalendar files and publish the calendar as a feed."""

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
        access = set_by(self.caller)
        files = self.request.FILES if data is not None else None
        return ImportForm(data, files, projects=access.projects, everywhere=access.everywhere)

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        set_by(self.caller).require_anything()
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            "title": "Import freezes",
            "lead": "Create freezes from an iCalendar file, such as holidays or financial close periods.",
            "submit_label": "Import freezes",
            "cancel_url": reverse("releases:calendar"),
        }

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Import the file and show the result for each event."""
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
        return reverse("releases:calendar")


class AddressPage(Page):
    """``/calendar/address/``: manage the user's calendar feed URL."""

    template_name = "releases/calendar/address.html"

    def context(self) -> dict[str, Any]:
        feeds = CalendarAddress.objects.filter(person=self.caller, revoked_at=None)
        return {"crumbs": [("Calendar", reverse("releases:calendar"))], "address": feeds.first()}

    def back(self) -> str:
        return reverse("releases:calendar-address")


class MakeAddress(PageAction, AddressPage):
    """``/calendar/address/new/``."""

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the feed URL and show it once."""
        secret = make_calendar_address(by=self.caller)
        url = self.request.build_absolute_uri(reverse("releases:calendar-file", args=[secret]))
        return self.show(url=url)


class RevokeAddress(PageAction, AddressPage):
    """``/calendar/address/revoke/``."""

    def act(self, fields: dict[str, Any]) -> str:
        revoke_calendar_address(by=self.caller)
        return "Calendar feed URL revoked. Calendar apps can no longer use it."


def calendar_at(_request: HttpRequest, secret: str) -> HttpResponse:
    """Serve ``/calendar/<secret>.ics``. The secret in the URL is the only credential."""
    user = reader_at(secret)
    if user is None:
        raise Http404("Calendar feed not found.")
    response = HttpResponse(calendar_file(user), content_type=CONTENT_TYPE)
    response["Cache-Control"] = "private, max-age=300"
    return response
