"""The cross-project list of change requests and its CSV export."""

from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode

from django.http import HttpRequest, HttpResponse, StreamingHttpResponse
from django.urls import reverse
from django.utils import timezone

from catalog.views.page import Page
from catalog.views.paging import Slice, slice_of
from portal.changes.export import lines_of
from portal.changes.filter import ME, ChangesFilter
from releases import rows
from releases.models import ChangeRequest
from releases.rows import held_up_by, row_of

PAGE_SIZE: Final = 25
FOLDED: Final = ("tier", "environment", "since", "until")
QUESTIONS: Final = {
    "All": {},
    "Open": {"state": "open"},
    "Scheduled": {"state": "scheduled"},
    "Reviewed by me": {"person": ME, "part": "decided"},
    "My contributions": {"person": ME, "part": "made"},
}
"""The query parameters of each quick filter, by tab label."""


class ChangesPage(Page):
    """``/change-requests/``."""

    template_name = "portal/changes.html"

    def asked(self) -> ChangesFilter:
        """Return the filter form for the query string."""
        names = ChangesFilter.base_fields
        is_filtered = any(self.request.GET.get(name) for name in names)
        return ChangesFilter(self.request.GET if is_filtered else None, reader=self.caller)

    def context(self) -> dict[str, Any]:
        """List the matching requests, newest first."""
        filter_form = self.asked()
        visible = ChangeRequest.objects.visible_to(self.caller)
        page_slice: Slice[Any] = slice_of(
            filter_form.among(visible),
            self.request,
            key="number",
            descending=True,
            size=PAGE_SIZE,
            read=rows.listed,
        )
        return {
            "filter": filter_form,
            "has_more": any(self.request.GET.get(name) for name in FOLDED),
            "shown": page_slice,
            "requests": [row_of(row, ask=held_up_by(row)) for row in page_slice.rows],
            "reset_url": self.request.path,
            "questions": self._questions(),
            "export_url": f"{reverse('portal:changes-file')}?{self._query()}",
        }

    def _query(self) -> str:
        names = ChangesFilter.base_fields
        return urlencode({name: value for name in names if (value := self.request.GET.get(name))})

    def _questions(self) -> list[dict[str, Any]]:
        current_query = self._query()
        return [
            {
                "label": title,
                "url": f"{self.request.path}?{urlencode(params)}",
                "is_current": urlencode(params) == current_query,
            }
            for title, params in QUESTIONS.items()
        ]


class ChangesFile(ChangesPage):
    """``/change-requests/export.csv``: accepts the same filters as the list."""

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        """Stream the CSV file."""
        filter_form = self.asked()
        if filter_form.is_bound and not filter_form.is_valid():
            return HttpResponse(
                filter_form.errors.as_text(),
                status=HTTPStatus.UNPROCESSABLE_ENTITY,
                content_type="text/plain; charset=utf-8",
            )
        requests = filter_form.among(ChangeRequest.objects.visible_to(self.caller))
        name = f"changes-{timezone.localdate():%Y-%m-%d}.csv"
        return StreamingHttpResponse(
            lines_of(requests),
            content_type="text/csv; charset=utf-8",
            headers={"Content-Disposition": f'attachment; filename="{name}"'},
        )
