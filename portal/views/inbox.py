"""The home page: the user's inbox across all projects."""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Any, Final
from zlib import crc32

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.urls import reverse
from django.utils.functional import SimpleLazyObject

from catalog.access.visible_project import has_visible_project
from catalog.permissions import GlobalPermission, has_global_permission
from catalog.views.page import Page
from portal.inbox.query import Inbox, load_inbox
from portal.inbox.quick_links import get_quick_links
from releases.model_review.cards.owner_notices import ModelCardNotice, get_card_notices

MAX_PAGE_DIGITS: Final = 4


class InboxPage(Page):
    """``/``."""

    template_name = "portal/inbox.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Disable caching, so that the browser's Back button does not show completed tasks."""
        response = self.render_page()
        response["Cache-Control"] = "private, no-store"
        return response

    def get_context(self) -> dict[str, Any]:
        """Return the sections, or quick links if the inbox is empty."""
        page = _parse_page(self.request.GET.get("page", ""))
        inbox = load_inbox(self.caller, page)
        if page and not inbox.sections:
            page, inbox = 0, load_inbox(self.caller, 0)
        cards = tuple(get_card_notices(self.caller))
        return {
            "inbox": inbox,
            "waits": any(section.section.needs_action for section in inbox.sections),
            "page": page + 1,
            "newer_url": f"{reverse('portal:inbox')}?page={page}" if page else "",
            "older_url": f"{reverse('portal:inbox')}?page={page + 2}" if inbox.has_more else "",
            "cards": cards,
            "version": _compute_version(inbox, cards),
            **self._get_empty_state_context(inbox),
        }

    def _get_empty_state_context(self, inbox: Inbox) -> dict[str, Any]:
        if inbox.sections:
            return {"is_first_time": False}
        # Lazy, so that a poll that finds no change does not load them.
        return {
            "is_first_time": SimpleLazyObject(lambda: not has_visible_project(self.caller)),
            "may_create": lambda: has_global_permission(self.caller, GlobalPermission.ADD_PROJECT),
            "leads": SimpleLazyObject(lambda: tuple(get_quick_links(self.caller))),
        }


def _parse_page(value: str) -> int:
    """Parse the page parameter into a zero-based index."""
    return max(0, int(value) - 1) if value.isdecimal() and len(value) <= MAX_PAGE_DIGITS else 0


def _compute_version(inbox: Inbox, cards: Sequence[ModelCardNotice]) -> str:
    """Return a fingerprint that changes whenever the inbox content changes."""
    content = [(section.section.name, section.rows) for section in inbox.sections]
    return f"{crc32(repr((content, inbox.has_more, cards)).encode()):08x}"


class InboxLiveFragment(InboxPage):
    """``/inbox/``: the htmx polling endpoint."""

    template_name = "portal/inbox_live.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing changed."""
        context = self.get_context()
        if request.GET.get("version") == context["version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        return render(request, self.template_name, context)
