"""The model list, its CSV export and import, and the pages of a record."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from django.contrib import messages
from django.db.models import Count, F
from django.db.models.functions import Lower
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from catalog.errors import NotPermitted
from catalog.models import Project, RiskTier
from catalog.views.csv_download import reject_invalid_query, stream_csv
from catalog.views.page import FormPage, Page
from catalog.views.sorting import SortColumn, Sorting, build_list_url, rank_by
from common.forms.outdated import reject_if_outdated
from models_registry.inventory.actions.import_records import import_inventory_records
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.inventory.models import InventoryModel, Lifecycle
from models_registry.inventory.permissions import require_inventory_permission
from models_registry.views.models import build_registry_context
from portal.model_inventory import csv_file
from portal.model_inventory.forms import (
    IN_SERVICE,
    ImportForm,
    InventoryFilter,
    NewRecordForm,
    RecordForm,
    get_editable_projects,
)
from portal.model_inventory.overview import build_overview
from portal.model_inventory.summary import load_summaries
from portal.model_inventory.urgency import build_urgency_order

PAGE_SIZE: Final = 50
_SORT_COLUMNS: Final = {
    "name": SortColumn("Model", Lower("name")),
    "project": SortColumn("Project", F("project__name")),
    "risk": SortColumn("Risk tier", rank_by("risk_tier", RiskTier.values), descending_first=True),
    "lifecycle": SortColumn("Lifecycle", rank_by("lifecycle", Lifecycle.values)),
}
_RELATED: Final = ("project", "owner", "validator")


def _get_breadcrumbs() -> list[tuple[str, str]]:
    return [("Models", reverse("portal:models"))]


class InventoryPage(Page):
    """``/models/``."""

    template_name = "portal/model_inventory/list.html"
    default_order = "due"

    @cached_property
    def filter_form(self) -> InventoryFilter:
        return InventoryFilter(self.request.GET, self.caller)

    @cached_property
    def sorting(self) -> Sorting:
        urgency = build_urgency_order(timezone.now().date())
        columns = {"due": SortColumn("Validation", urgency), **_SORT_COLUMNS}
        return Sorting(self.request, columns, default=self.default_order)

    def get_context(self) -> dict[str, Any]:
        """List one page of the matching records."""
        records = self.filter_form.get_records()
        shown = self.sorting.paginate_ids(records, size=PAGE_SIZE)
        summaries = load_summaries(shown.rows)
        return {
            "filter": self.filter_form,
            "is_filtered": self.filter_form.has_changed(),
            "sorting": self.sorting,
            "shown": replace(shown, rows=[summary.record for summary in summaries]),
            "summaries": summaries,
            "counts": records.aggregate(
                active=Count("pk", filter=IN_SERVICE), inactive=Count("pk", filter=~IN_SERVICE)
            ),
            "reset_url": reverse("portal:models"),
            "export_url": build_list_url(self.request, reverse("model_inventory:export")),
            "may_edit": self.filter_form.may_edit,
        }


class InventoryRedirect(Page):
    """``/model-inventory/``."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Open the model list with the same filters and order."""
        return redirect(build_list_url(request, reverse("portal:models")))


class InventoryExport(InventoryPage):
    """``/model-inventory/export.csv``: accepts the same filters and order as the list."""

    default_order = "name"

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        """Stream the CSV file."""
        return reject_invalid_query(self.filter_form, self.sorting) or stream_csv(
            "model-inventory", self._iter_lines()
        )

    def _iter_lines(self) -> Iterator[str]:
        yield csv_file.HEADER
        records = self.filter_form.get_records().select_related(*_RELATED)
        for batch in self.sorting.iter_batches(records):
            yield "".join(map(csv_file.format_record, batch.prefetch_related("dependencies")))


class ImportPage(FormPage):
    """``/model-inventory/import/``."""

    template_name = "portal/model_inventory/import.html"
    form_class = ImportForm

    def get_form(self, data: Any = None) -> ImportForm:
        return ImportForm(data, None if data is None else self.request.FILES)

    def get_context(self) -> dict[str, Any]:
        return {"crumbs": _get_breadcrumbs(), "columns": csv_file.COLUMNS}

    def perform_action(self, fields: dict[str, Any]) -> str:
        content = fields["file"].read(csv_file.MAX_BYTES + 1)
        rows = csv_file.parse_inventory(content)
        if notice := csv_file.describe_ignored_columns(content):
            messages.warning(self.request, notice)
        added, updated, unchanged = import_inventory_records(rows, by=self.caller)
        return f"Inventory imported: {added:,} added, {updated:,} updated, {unchanged:,} unchanged."

    def get_success_url(self) -> str:
        return reverse("portal:models")


class NewRecordPage(FormPage):
    """``/model-inventory/new/?project=<slug>``. Without a project, it asks for one."""

    template_name = "portal/model_inventory/form.html"
    saved: InventoryModel

    @cached_property
    def project(self) -> Project | None:
        slug = self.request.GET.get("project", "")
        return next((row for row in self.projects if row.slug == slug), None) or (
            self.projects[0] if len(self.projects) == 1 and not slug else None
        )

    @cached_property
    def projects(self) -> list[Project]:
        return list(get_editable_projects(self.caller).order_by("name"))

    def get_form(self, data: Any = None) -> NewRecordForm | None:
        if self.project is None:
            return None
        initial = {"risk_tier": self.project.risk_tier, "lifecycle": Lifecycle.ACTIVE}
        return NewRecordForm(self.project, data, initial=initial)

    def get_context(self) -> dict[str, Any]:
        return {"crumbs": _get_breadcrumbs(), "project": self.project, "projects": self.projects}

    def perform_action(self, fields: dict[str, Any]) -> str:
        if self.project is None:
            raise NotPermitted("Choose a project whose model inventory you may edit.")
        name = fields.pop("name")
        self.saved = save_inventory_record(
            self.project, name, fields, must_be_new=True, by=self.caller
        )
        return "Model added."

    def get_success_url(self) -> str:
        return self.saved.get_absolute_url()


class RecordPage(Page):
    """``/model-inventory/<id>/``."""

    template_name = "models_registry/model.html"

    @cached_property
    def record(self) -> InventoryModel:
        visible = InventoryModel.objects.visible_to(self.caller)
        related = visible.select_related(*_RELATED, "artifact__registered_model__registry")
        return get_object_or_404(related.with_id(self.kwargs["pk"]))

    def get_context(self) -> dict[str, Any]:
        """Combine the record with the model's versions in its registry, if it has one."""
        row = self.record
        context: dict[str, Any] = {"project": row.project, "crumbs": _get_breadcrumbs()}
        if model := getattr(row.artifact, "registered_model", None):
            model.registry.project = row.project
            context |= build_registry_context(model, self.request, self.caller)
        return context | build_overview(row, self.caller)

    def get_success_url(self) -> str:
        return self.record.get_absolute_url()


class EditRecordPage(FormPage, RecordPage):
    """``/model-inventory/<id>/edit/``."""

    template_name = "portal/model_inventory/form.html"

    def get_form(self, data: Any = None) -> RecordForm:
        row = self.record
        require_inventory_permission(self.caller, row.project)
        initial = {
            name: getattr(row, name) for name in ("purpose", "vendor", "risk_tier", "lifecycle")
        }
        initial |= {"owner": row.owner_id, "validator": row.validator_id}
        initial["dependencies"] = "\n".join(other.name for other in row.dependencies.all())
        return reject_if_outdated(RecordForm(row.project, data, initial=initial))

    def get_context(self) -> dict[str, Any]:
        row = self.record
        crumbs = [*_get_breadcrumbs(), (row.name, row.get_absolute_url())]
        return {"record": row, "project": row.project, "crumbs": crumbs}

    def perform_action(self, fields: dict[str, Any]) -> str:
        save_inventory_record(self.record.project, self.record.name, fields, by=self.caller)
        return "Record saved."
