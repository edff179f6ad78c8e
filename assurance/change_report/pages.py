"""The change report's page and its download."""

import re
from datetime import date, timedelta
from http import HTTPStatus
from typing import Any, Final

from django.http import Http404, HttpRequest, QueryDict
from django.urls import reverse
from django.utils import timezone
from django.utils.decorators import method_decorator
from django.utils.functional import cached_property
from django.views.decorators.cache import never_cache

from assurance.change_report.csv_export import iter_csv
from assurance.change_report.forms import ChangeReportForm
from assurance.change_report.rows import iter_rows, load_page
from assurance.change_report.scope import ReportScope
from assurance.change_report.unwatched import find_unwatched
from catalog.access.audit_log_readers import get_request_audit_scope
from catalog.models import Tier
from catalog.views.csv_download import reject_invalid_query, stream_csv
from catalog.views.page import Page

PAGE_SIZE: Final = 25


def get_periods(today: date) -> dict[str, dict[str, str]]:
    """Return the usual periods by label, with their first and last day."""
    day, month = timedelta(days=1), today.replace(day=1)
    quarter_end = month.replace(month=month.month - (month.month - 1) % 3) - day
    periods = {
        "Last month": ((month - day).replace(day=1), month - day),
        "This month": (month, today),
        "Last quarter": (quarter_end.replace(month=quarter_end.month - 2, day=1), quarter_end),
        "This year": (month.replace(month=1), today),
    }
    return {
        label: {"since": str(first), "until": str(last)} for label, (first, last) in periods.items()
    }


@method_decorator(never_cache, name="dispatch")
class ChangeReportPage(Page):
    """``/audit/change-report/``: without parameters, last month's production changes."""

    template_name = "assurance/change_report/report.html"

    @cached_property
    def filters(self) -> QueryDict:
        filters = self.request.GET.copy()
        filters.pop("cursor", None)
        if not filters:
            filters.update(get_periods(timezone.localdate())["Last month"])
            filters["tier"] = Tier.PRODUCTION
        return filters

    @cached_property
    def form(self) -> ChangeReportForm:
        audit_scope = get_request_audit_scope(self.request)
        if not audit_scope.is_global and not audit_scope.projects:
            raise Http404
        return ChangeReportForm(audit_scope, self.filters)

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        if not self.form.is_valid():
            return self.render_page(HTTPStatus.UNPROCESSABLE_ENTITY)
        scope, query = self.form.get_scope(), self.filters.urlencode()
        # A pack covers one project or all of them.
        has_pack = scope.projects is None or scope.project is not None
        return self.render_page(
            **self._paginate(scope),
            unwatched=find_unwatched(scope),
            export_url=f"{reverse('audit:change-report-export')}?{query}",
            pack_url=f"{reverse('audit:packs')}?{query}" if has_pack else "",
        )

    def get_context(self) -> dict[str, Any]:
        tabs = [
            {
                "label": label,
                "url": self._build_url(**period),
                "is_current": all(self.filters.get(name) == day for name, day in period.items()),
            }
            for label, period in get_periods(timezone.localdate()).items()
        ]
        # The browser omits empty filters, and an empty query would restore the defaults.
        return {"form": self.form, "tabs": tabs, "kept_parameters": [("filtered", "1")]}

    def _paginate(self, scope: ReportScope) -> dict[str, Any]:
        cursor = re.fullmatch(r"([ab])([0-9]{1,18})", self.request.GET.get("cursor", ""))
        direction, key = (cursor[1], int(cursor[2])) if cursor else ("b", None)
        rows = load_page(scope, direction, key, PAGE_SIZE + 1)
        has_older, has_newer, rows = len(rows) > PAGE_SIZE, bool(cursor), rows[:PAGE_SIZE]
        if direction == "a":
            has_older, has_newer, rows = has_newer, has_older, rows[::-1]
        return {
            "rows": rows,
            "newer_url": rows and has_newer and self._build_url(cursor=f"a{rows[0].pk}"),
            "older_url": rows and has_older and self._build_url(cursor=f"b{rows[-1].pk}"),
        }

    def _build_url(self, **changes: str) -> str:
        query = self.filters.copy()
        for name, value in changes.items():
            query[name] = value
        return f"{self.request.path}?{query.urlencode()}"


class ChangeReportExport(ChangeReportPage):
    """``/audit/change-report/export.csv``: accepts the same filters as the page."""

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        if response := reject_invalid_query(self.form):
            return response
        scope = self.form.get_scope()
        return stream_csv("change-report", iter_csv(iter_rows(scope), find_unwatched(scope)))
