"""The CSV export of an inventory search."""

from http import HTTPStatus
from typing import Any

from django.http import HttpRequest, HttpResponse

from assurance.csv_text import build_csv
from catalog.views.csv_download import download_csv
from deployments.inventory.export import CSV_COLUMNS, iter_csv_rows
from deployments.inventory.query_form import MISSING_QUERY_MESSAGE
from deployments.views.inventory import InventoryPage


class InventoryExport(InventoryPage):
    """``/inventory/export.csv``: all pages of a result."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return the CSV file, or the page with the errors of the query."""
        if self.form.is_valid() and self.form.cleaned_data["query"] is None:
            self.form.add_error("vulnerability", MISSING_QUERY_MESSAGE)
        if self.form.is_valid():
            with self.open_inventory() as scope:
                if result := self.search(scope):
                    return download_csv("inventory", build_csv(CSV_COLUMNS, iter_csv_rows(result)))
        return self.render_page(HTTPStatus.BAD_REQUEST)
