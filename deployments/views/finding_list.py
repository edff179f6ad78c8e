"""The table of findings."""

from typing import Any

from django.db.models import QuerySet, Value
from django.db.models.functions import Coalesce, Lower
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.accounts.lookup import build_display_name
from catalog.models import Project
from catalog.models.project import RiskTier
from catalog.views.page import Page
from catalog.views.pagination import PAGE_SIZE
from catalog.views.sorting import SortColumn, Sorting, build_list_url, rank_by
from deployments.findings.display import FindingRow, with_condition_text
from deployments.findings.registry import get_finding_titles
from deployments.forms import FindingFilterForm
from models_registry.models import Finding, FindingState, Severity


def _build_columns() -> dict[str, SortColumn]:
    severity = rank_by("severity", reversed(Severity.values))
    risk = rank_by("project__risk_tier", RiskTier.values)
    return {
        "kind": SortColumn("Finding", rank_by("kind", get_finding_titles())),
        "severity": SortColumn("Severity", severity, descending_first=True),
        "project": SortColumn("Project", Lower("project__name")),
        "environment": SortColumn("Environment", Coalesce("environment__name", Value(""))),
        "risk": SortColumn("Risk tier", risk, descending_first=True),
        "state": SortColumn("State", rank_by("state", FindingState.values)),
        "assignee": SortColumn("Assignee", Lower(build_display_name("owner"))),
        "found": SortColumn("Found", descending_first=True),
    }


class FindingsPage(Page):
    """``/findings/``."""

    template_name = "deployments/findings.html"

    @cached_property
    def filter_form(self) -> FindingFilterForm:
        return FindingFilterForm(self.request.GET, visible=Project.objects.visible_to(self.caller))

    @cached_property
    def sorting(self) -> Sorting:
        return Sorting(self.request, _build_columns(), default="-found")

    def get_findings(self) -> QuerySet[Finding]:
        """Return the visible findings that match the filters; the unresolved ones by default."""
        related = ("project", "environment", "model", "owner")
        visible = Finding.objects.visible_to(self.caller).select_related(*related)
        return self.filter_form.filter_findings(visible)

    def get_context(self) -> dict[str, Any]:
        page = self.sorting.paginate(with_condition_text(self.get_findings()), size=PAGE_SIZE)
        return {
            "filter": self.filter_form,
            "is_filtered": any(self.request.GET.get(name) for name in self.filter_form.fields),
            "sorting": self.sorting,
            "shown": page,
            "rows": [FindingRow(row) for row in page.rows],
            "reset_url": self.request.path,
            "export_url": build_list_url(
                self.request, reverse("portal:findings-file"), sort=self.sorting.parameter
            ),
        }
