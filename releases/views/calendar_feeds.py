"""Pages that import freezes from iCalendar files and publish the calendar as a feed."""

from typing import Any

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils import timezone

from catalog.views.page import FormPage, Page, PageAction
from common.public_url import build_public_url
from releases.actions.calendar_feed import (
    create_calendar_feed,
    find_feed_owner,
    revoke_calendar_feed,
)
from releases.actions.import_freezes import import_freezes
from releases.calendar.ical_export import ICAL_CONTENT_TYPE, export_ical
from releases.calendar.ical_import import MAX_CALENDAR_BYTES
from releases.calendar.permissions import get_calendar_access
from releases.forms.calendar import FreezeImportForm
from releases.models import CalendarAddress


class ImportFreezes(FormPage):
    """``/calendar/import/``."""

    template_name = "catalog/project_form.html"

    def get_form(self, data: Any = None) -> FreezeImportForm:
        access = get_calendar_access(self.caller)
        files = self.request.FILES if data is not None else None
        return FreezeImportForm(
            data, files, projects=access.projects, everywhere=access.can_manage_all
        )

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        get_calendar_access(self.caller).require_any()
        return {
            "crumbs": [("Calendar", reverse("releases:calendar"))],
            "title": "Import freezes",
            "lead": "Create freezes from an iCalendar file, such as holidays or financial close periods.",
            "submit_label": "Import freezes",
            "cancel_url": reverse("releases:calendar"),
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Import the file and show the result for each event."""
        file = fields.pop("file")
        result = import_freezes(
            file.read(MAX_CALENDAR_BYTES + 1),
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
        context = {
            "crumbs": [("Calendar", self.get_success_url())],
            "result": result,
            "groups": groups,
        }
        return render(self.request, "releases/calendar/import_result.html", context)

    def get_success_url(self) -> str:
        return reverse("releases:calendar")


class CalendarFeedPage(Page):
    """``/calendar/address/``: manage the user's calendar feed URL."""

    template_name = "releases/calendar/subscription.html"

    def get_context(self) -> dict[str, Any]:
        feeds = CalendarAddress.objects.filter(person=self.caller, revoked_at=None)
        return {"crumbs": [("Calendar", reverse("releases:calendar"))], "address": feeds.first()}

    def get_success_url(self) -> str:
        return reverse("releases:calendar-address")


class CreateCalendarFeed(PageAction, CalendarFeedPage):
    """``/calendar/address/new/``."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the feed URL and show it once."""
        secret = create_calendar_feed(by=self.caller)
        url = build_public_url(self.request, reverse("releases:calendar-file", args=[secret]))
        return self.render_page(url=url)


class RevokeCalendarFeed(PageAction, CalendarFeedPage):
    """``/calendar/address/revoke/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        revoke_calendar_feed(by=self.caller)
        return "Calendar feed URL revoked. Calendar apps can no longer use it."


def serve_calendar_feed(_request: HttpRequest, secret: str) -> HttpResponse:
    """Serve ``/calendar/<secret>.ics``. The secret in the URL is the only credential."""
    user = find_feed_owner(secret)
    if user is None:
        raise Http404("Calendar feed not found.")
    response = HttpResponse(export_ical(user), content_type=ICAL_CONTENT_TYPE)
    response["Cache-Control"] = "private, max-age=300"
    return response
