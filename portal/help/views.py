"""The help pages."""

from typing import Any

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.views.page import Page
from portal.help.manual import INDEX, list_images, load_navigation, load_pages, page_url, search
from portal.help.redirects import MOVED_PAGES


class HelpPage(Page):
    """``/help/`` and ``/help/<page>/``. ``?q=`` searches the whole manual."""

    template_name = "portal/help/page.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the page, or redirect if it has moved."""
        if new_name := MOVED_PAGES.get(kwargs.get("name", INDEX)):
            return redirect(page_url(new_name, request.GET), permanent=True)
        return self.render_page()

    def get_context(self) -> dict[str, Any]:
        """Return the page, the navigation and any search results."""
        page = load_pages().get(self.kwargs.get("name", INDEX))
        if page is None:
            raise Http404("Help page not found.")
        query = self.request.GET.get("q", "").strip()[:200]
        return {
            "page": page,
            "manual_sections": load_navigation().items(),
            "crumbs": [("Help", page_url(INDEX))],
            "is_index": page.name == INDEX,
            "query": query,
            "results": search(query),
        }


class HelpImage(Page):
    """``/help/images/<name>.png``. The name is looked up in a list and never used as a path."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return the image."""
        file = list_images().get(kwargs["name"])
        if file is None:
            raise Http404("Help image not found.")
        return HttpResponse(file.read_bytes(), content_type="image/png")
