"""The cross-project list of change requests and its CSV export."""

from typing import Any, Final
from urllib.parse import urlencode

from django.db.models import QuerySet
from django.http import HttpRequest
from django.utils.functional import cached_property

from catalog.views.csv_download import reject_invalid_query, stream_csv
from catalog.views.page import Page
from portal.changes.export import iter_csv_lines
from portal.changes.filter import ChangesFilter
from releases.forms.change_criteria import CURRENT_USER
from releases.models import ChangeRequest
from releases.views.change_table import build_change_table, get_change_sorting

COLLAPSED_FILTERS: Final = ("tier", "environment", "since", "until")
QUICK_FILTERS: Final[dict[str, dict[str, str]]] = {
    "All": {},
    "Open": {"state": "open"},
    "Awaiting approval": {"state": "awaiting_approval"},
    "Scheduled": {"state": "scheduled"},
    "Reviewed by me": {"person": CURRENT_USER, "part": "decided"},
    "My contributions": {"person": CURRENT_USER, "part": "made"},
}
"""The query parameters of each quick filter, by tab label."""


class ChangesPage(Page):
    """``/change-requests/``."""

    template_name = "portal/changes.html"

    @cached_property
    def filters(self) -> dict[str, str]:
        """The filter parameters that are set."""
        params = self.request.GET
        return {name: value for name in ChangesFilter.base_fields if (value := params.get(name))}

    @cached_property
    def filter_form(self) -> ChangesFilter:
        return ChangesFilter(self.filters or None, reader=self.caller)

    def get_requests(self) -> QuerySet[ChangeRequest]:
        """Return the visible requests that match the filters."""
        return self.filter_form.filter_queryset(ChangeRequest.objects.visible_to(self.caller))

    def get_context(self) -> dict[str, Any]:
        """List the matching requests, newest first by default."""
        table = build_change_table(self.request, self.get_requests(), self.filters)
        return {
            **table,
            "project": None,
            "filter": self.filter_form,
            "is_filtered": bool(self.filters),
            "collapsed": COLLAPSED_FILTERS,
            "has_more": any(name in self.filters for name in COLLAPSED_FILTERS),
            "questions": self._build_quick_filters(table["sorting"].parameter),
        }

    def _build_quick_filters(self, sort: str) -> list[dict[str, Any]]:
        order = {"sort": sort} if sort else {}
        return [
            {
                "label": title,
                "url": f"{self.request.path}?{urlencode(params | order)}",
                "is_current": params == self.filters,
                "count": None,
            }
            for title, params in QUICK_FILTERS.items()
        ]


class ChangesExport(ChangesPage):
    """``/change-requests/export.csv``: accepts the same filters and order as the list."""

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        """Stream the CSV file."""
        sorting = get_change_sorting(request)
        return reject_invalid_query(self.filter_form, sorting) or stream_csv(
            "changes", iter_csv_lines(self.get_requests(), sorting)
        )
