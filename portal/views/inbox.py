"""The home page: the user's inbox across all projects."""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Any, Final
from zlib import crc32

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse

from catalog.models import Project
from catalog.permissions import PortalPermission, allowed_portal
from catalog.views.page import Page
from portal.inbox.inbox import Inbox, read_inbox
from portal.inbox.leads import leads_for
from releases.cards.overdue import CardNotice, notices_for

LONGEST_PAGE: Final = 4


class InboxPage(Page):
    """``/``."""

    template_name = "portal/inbox.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Disable caching, so that the browser's Back button does not show completed tasks."""
        response = self.show()
        response["Cache-Control"] = "private, no-store"
        return response

    def context(self) -> dict[str, Any]:
        """Return the sections, or quick links if the inbox is empty."""
        page = _page(self.request.GET.get("page", ""))
        inbox = read_inbox(self.caller, page)
        if page and not inbox.sections:
            page, inbox = 0, read_inbox(self.caller, 0)
        cards = tuple(notices_for(self.caller))
        return {
            "inbox": inbox,
            "waits": any(section.section.waits for section in inbox.sections),
            "page": page + 1,
            "newer_url": f"{reverse('portal:inbox')}?page={page}" if page else "",
            "older_url": f"{reverse('portal:inbox')}?page={page + 2}" if inbox.has_more else "",
            "cards": cards,
            "version": _version(inbox, cards),
            **self._beginning(inbox),
        }

    def _beginning(self, inbox: Inbox) -> dict[str, Any]:
        if inbox.sections:
            return {"is_first_time": False}
        return {
            "is_first_time": not Project.objects.visible_to(self.caller).exists(),
            "may_create": allowed_portal(self.caller, PortalPermission.ADD_PROJECT),
            "leads": tuple(leads_for(self.caller)),
        }


def _page(value: str) -> int:
    """Parse the page parameter into a zero-based index."""
    return max(0, int(value) - 1) if value.isdecimal() and len(value) <= LONGEST_PAGE else 0


def _version(inbox: Inbox, cards: Sequence[CardNotice]) -> str:
    """Return a fingerprint that changes whenever the inbox content changes."""
    content = [(section.section.name, section.requests) for section in inbox.sections]
    return f"{crc32(repr((content, inbox.has_more, cards)).encode()):08x}"


class LiveInbox(InboxPage):
    """``/inbox/``: the htmx polling endpoint."""

    template_name = "portal/inbox_live.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing changed."""
        context = self.context()
        if request.GET.get("version") == context["version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        return render(request, self.template_name, context)
