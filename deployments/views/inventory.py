"""The inventory page."""

from contextlib import AbstractContextManager
from typing import Any, Final

from django.core.paginator import Paginator
from django.utils.functional import cached_property

from catalog.errors import InvalidInput
from catalog.models import ProjectUserObjectPermission
from catalog.permissions import Permission, is_administrator
from catalog.views.page import Page
from deployments.advisories.models import FeedSettings
from deployments.inventory.coverage import KEV_MESSAGE, REINDEXING_MESSAGE
from deployments.inventory.details import describe_matches
from deployments.inventory.findings import SEVERITY_ORDER
from deployments.inventory.overview import add_package_names, build_overview, explain_unknown
from deployments.inventory.query_form import InventoryQueryForm
from deployments.inventory.scope import InventoryScope, open_inventory
from deployments.inventory.search import SearchResult, search_inventory

PAGE_SIZE: Final = 25


class InventoryPage(Page):
    """``/inventory/``: where a vulnerability or package runs, or an overview without a query."""

    template_name = "deployments/inventory/page.html"

    @cached_property
    def form(self) -> InventoryQueryForm:
        return InventoryQueryForm(self.request.GET, self.caller)

    def open_inventory(self) -> AbstractContextManager[InventoryScope]:
        """Open the environments that the valid form selects."""
        fields = self.form.cleaned_data
        return open_inventory(self.caller, tier=fields["tier"], project=fields["project"])

    def search(self, scope: InventoryScope) -> SearchResult | None:
        """Return the result, or None after adding an error to the form."""
        try:
            return search_inventory(self.form.cleaned_data["query"], scope)
        except InvalidInput as error:
            self.form.add_error("package", error.message)
            return None

    def get_context(self) -> dict[str, Any]:
        """Return the form with the result, the overview or only its errors."""
        context: dict[str, Any] = {"form": self.form}
        if not self.form.is_valid():
            return context
        feeds = FeedSettings.load()
        context["kev_notice"] = KEV_MESSAGE if feeds.enabled and feeds.is_kev_unknown else ""
        with self.open_inventory() as scope:
            if self.form.cleaned_data["query"] is None:
                return context | self._describe_overview(scope)
            result = self.search(scope)
            return context | (self._describe_result(result) if result else {})

    def _describe_result(self, result: SearchResult) -> dict[str, Any]:
        page = self._paginate(result.matches, "page")
        unknown = self._paginate(result.unknown, "unknown_page")
        grants = ProjectUserObjectPermission.objects.granted_to(
            self.caller, Permission.ADD_QUARANTINE.codename
        )
        projects = {item.location.project_id for item in page["rows"]}
        if not is_administrator(self.caller):
            permitted = grants.filter(content_object__in=projects)
            projects = set(permitted.values_list("content_object", flat=True))
        return {
            "result": result,
            "matches": {**page, "rows": describe_matches(result, page["rows"])},
            "incomplete": REINDEXING_MESSAGE if result.is_incomplete else "",
            "may_quarantine_in": projects,
            "unknown": {**unknown, "rows": list(map(result.explain_unknown, unknown["rows"]))},
            "not_found": self._paginate(result.not_found, "not_found_page")
            if self.request.GET.get("not_found_page")
            else None,
        }

    def _describe_overview(self, scope: InventoryScope) -> dict[str, Any]:
        overview = build_overview(scope)
        severity = self.request.GET.get("severity")
        severity = severity if severity in SEVERITY_ORDER else None
        listed = [row for row in overview.vulnerabilities if severity in {None, row.severity}]
        page = self._paginate(listed, "page")
        unknown = self._paginate(overview.unknown, "unknown_page")
        return {
            "overview": overview,
            "incomplete": REINDEXING_MESSAGE if overview.unindexed else "",
            "severity": severity,
            "vulnerabilities": {**page, "rows": add_package_names(page["rows"])},
            "unknown": {**unknown, "rows": list(map(explain_unknown, unknown["rows"]))},
        }

    def _paginate(self, rows: Any, parameter: str) -> dict[str, Any]:
        page = Paginator(rows, PAGE_SIZE).get_page(self.request.GET.get(parameter))

        def build_url(number: int) -> str:
            query = self.request.GET.copy()
            query[parameter] = str(number)
            return f"?{query.urlencode()}#{parameter}"

        return {
            "rows": page.object_list,
            "page": page,
            "previous_url": build_url(page.number - 1) if page.has_previous() else "",
            "next_url": build_url(page.number + 1) if page.has_next() else "",
        }
