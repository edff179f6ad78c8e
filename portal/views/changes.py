"""The cross-project list of change requests and its CSV export."""

from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode

from django.http import HttpRequest, HttpResponse, StreamingHttpResponse
from django.urls import reverse
from django.utils import timezone

from catalog.views.page import Page
from catalog.views.pagination import KeysetPage, paginate
from portal.changes.export import iter_csv_lines
from portal.changes.filter import CURRENT_USER, ChangesFilter
from releases.changes import list_rows
from releases.changes.list_rows import build_request_row, summarize_blockers
from releases.models import ChangeRequest

PAGE_SIZE: Final = 25
COLLAPSED_FILTERS: Final = ("tier", "environment", "since", "until")
QUICK_FILTERS: Final = {
    "All": {},
    "Open": {"state": "open"},
    "Scheduled": {"state": "scheduled"},
    "Reviewed by me": {"person": CURRENT_USER, "part": "decided"},
    "My contributions": {"person": CURRENT_USER, "part": "made"},
}
"""The query parameters of each quick filter, by tab label."""


class ChangesPage(Page):
    """``/change-requests/``."""

    template_name = "portal/changes.html"

    def get_filter(self) -> ChangesFilter:
        """Return the filter form for the query string."""
        names = ChangesFilter.base_fields
        is_filtered = any(self.request.GET.get(name) for name in names)
        return ChangesFilter(self.request.GET if is_filtered else None, reader=self.caller)

    def get_context(self) -> dict[str, Any]:
        """List the matching requests, newest first."""
        filter_form = self.get_filter()
        visible = ChangeRequest.objects.visible_to(self.caller)
        page_slice: KeysetPage[Any] = paginate(
            filter_form.filter_queryset(visible),
            self.request,
            key="number",
            descending=True,
            size=PAGE_SIZE,
            load_rows=list_rows.load_request_summaries,
        )
        return {
            "filter": filter_form,
            "has_more": any(self.request.GET.get(name) for name in COLLAPSED_FILTERS),
            "shown": page_slice,
            "requests": [
                build_request_row(row, ask=summarize_blockers(row)) for row in page_slice.rows
            ],
            "reset_url": self.request.path,
            "questions": self._build_tabs(),
            "export_url": f"{reverse('portal:changes-file')}?{self._build_query_string()}",
        }

    def _build_query_string(self) -> str:
        names = ChangesFilter.base_fields
        return urlencode({name: value for name in names if (value := self.request.GET.get(name))})

    def _build_tabs(self) -> list[dict[str, Any]]:
        current_query = self._build_query_string()
        return [
            {
                "label": title,
                "url": f"{self.request.path}?{urlencode(params)}",
                "is_current": urlencode(params) == current_query,
            }
            for title, params in QUICK_FILTERS.items()
        ]


class ChangesExport(ChangesPage):
    """``/change-requests/export.csv``: accepts the same filters as the list."""

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        """Stream the CSV file."""
        filter_form = self.get_filter()
        if filter_form.is_bound and not filter_form.is_valid():
            return HttpResponse(
                filter_form.errors.as_text(),
                status=HTTPStatus.UNPROCESSABLE_ENTITY,
                content_type="text/plain; charset=utf-8",
            )
        requests = filter_form.filter_queryset(ChangeRequest.objects.visible_to(self.caller))
        name = f"changes-{timezone.localdate():%Y-%m-%d}.csv"
        return StreamingHttpResponse(
            iter_csv_lines(requests),
            content_type="text/csv; charset=utf-8",
            headers={"Content-Disposition": f'attachment; filename="{name}"'},
        )
