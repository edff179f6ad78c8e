"""The Insights page with the DORA metrics, and the list of deployments behind them."""

from dataclasses import replace
from functools import cached_property, partial
from typing import Any, Final

from django.core.paginator import Paginator
from django.http import Http404
from django.urls import reverse
from django.utils.text import slugify
from rest_framework.utils.urls import remove_query_param

from assurance.dora_metrics.calculation import DoraMetrics, DoraReport, compute_dora_report
from assurance.dora_metrics.forms import ReportFilterForm
from assurance.dora_metrics.outcomes import list_outcomes
from assurance.dora_metrics.presentation import (
    METRICS,
    Metric,
    format_duration,
    format_percent,
    format_period,
)
from assurance.dora_metrics.scope import ReportScope
from assurance.dora_metrics.waiting import (
    compute_approval_waits,
    compute_phase_waits,
    find_blocking_gates,
)
from catalog.views.page import Page
from catalog.views.sorting import SortColumn, Sorting, build_list_url

PAGE_SIZE: Final = 50
_MAX_PAGE_DIGITS: Final = 6
_KIND_LABELS: Final = {"software": "Software", "models": "Releases with models"}
_SELECTION_LABELS: Final = {
    "all": "All",
    "successful": "Deployed",
    "failures": "Failures",
    "restored": "Recovered",
}
_WAIT_LABELS: Final = {
    "people": "Waiting for approval",
    "machines": "Gates and deployment",
    "blocked": "Blocked",
    "calendar": "Waiting for schedule",
}


class ReportPage(Page):
    """Base class for pages and exports that share the Insights filters."""

    @cached_property
    def form(self) -> ReportFilterForm:
        return ReportFilterForm(self.request.GET, self.caller)

    @cached_property
    def scope(self) -> ReportScope:
        return self.form.get_scope()

    def get_url(self, name: str, period: ReportScope | None = None, **overrides: Any) -> str:
        """Return the URL of an Insights page with the current filters."""
        return f"{reverse(f'audit:{name}')}?{self.form.get_query(period, **overrides)}"

    def get_context(self) -> dict[str, Any]:
        """``dates_url`` switches the filter between a preset period and dates."""
        overrides = {name: self.request.GET.get(name) for name in ("show", "kind")}
        if self.form.has_dates:
            query = self.form.get_query(None, **overrides, **{"from": None, "to": None})
        else:
            query = self.form.get_query(self.scope, **overrides)
        return {"form": self.form, "period": format_period(self.scope), "dates_url": f"?{query}"}


class DoraMetricsPage(ReportPage):
    """``/delivery/``."""

    template_name = "assurance/dora/metrics.html"

    def get_context(self) -> dict[str, Any]:
        """Return metrics for one project, a team's projects, or all visible projects."""
        report = compute_dora_report(self.scope)
        totals = report.by_kind["all"]
        waited = compute_phase_waits(totals.change_requests)
        total_wait = sum(waited.values()) or 1
        return {
            **super().get_context(),
            "previous_period": format_period(self.scope.previous),
            "export_url": self.get_url("delivery-export"),
            "deployments_url": self.get_url("delivery-deployments"),
            "all_tiers_url": self.scope.tier and self.get_url("delivery", tier=""),
            "has_deployments": totals.attempts or report.previous["all"].attempts,
            "metrics": METRICS,
            "cards": [self._build_card(metric, report) for metric in METRICS],
            "of_kinds": [
                (title, self._build_cells(report.by_kind[kind], kind=kind))
                for kind, title in _KIND_LABELS.items()
            ],
            **self._build_project_table(report),
            "waited": [
                (
                    _WAIT_LABELS[name],
                    seconds / total_wait,
                    format_percent(seconds / total_wait),
                    format_duration(seconds),
                )
                for name, seconds in waited.items()
            ],
            "approval_waits": [
                (wait, format_duration(wait.median_seconds), format_duration(wait.p90_seconds))
                for wait in compute_approval_waits(self.scope)
            ],
            "gates": [
                (gate, format_duration(gate.median_seconds))
                for gate in find_blocking_gates(self.scope)
            ],
        }

    def _build_project_table(self, report: DoraReport) -> dict[str, Any]:
        """Return a page of the sorted rows and their headers. Projects without a value come last."""
        metrics = {slugify(metric.title): metric for metric in METRICS}
        columns = {
            key: SortColumn(row.title, descending_first=True) for key, row in metrics.items()
        }
        sorting = Sorting(
            self.request, {"project": SortColumn("Project"), **columns}, default="project"
        )
        projects = [row for row in self.form.projects if row.pk in report.by_project]
        sign = -1 if sorting.parameter.startswith("-") else 1
        if metric := metrics.get(sorting.parameter.removeprefix("-")):
            values = {row.pk: metric.get_value(report.by_project[row.pk]) for row in projects}
            projects.sort(key=lambda row: (values[row.pk] is None, sign * (values[row.pk] or 0)))
        else:
            projects = projects[::sign]
        all_tiers = "" if self.scope.tier else "&tier="  # The links omit empty parameters.
        page = Paginator(projects, PAGE_SIZE).get_page(self.request.GET.get("page"))

        def get_page_url(number: int) -> str:
            return f"{build_list_url(self.request, page=str(number))}{all_tiers}#by-project"

        return {
            "project_headers": [
                replace(
                    header, url=f"{remove_query_param(header.url, 'page')}{all_tiers}#by-project"
                )
                for header in sorting.headers.values()
            ],
            "previous_projects_url": page.has_previous() and get_page_url(page.number - 1),
            "next_projects_url": page.has_next() and get_page_url(page.number + 1),
            "of_projects": [
                (row.name, self._build_cells(report.by_project[row.pk], project=row.slug))
                for row in page
            ],
        }

    def _build_card(self, metric: Metric, report: DoraReport) -> dict[str, Any]:
        current, previous = report.by_kind["all"], report.previous["all"]
        get_url = partial(self.get_url, "delivery-deployments", show=metric.selection)
        return {
            "metric": metric,
            "value": metric.format_value(current),
            "url": get_url(),
            "previous": metric.format_value(previous),
            "previous_url": get_url(self.scope.previous),
            "comparison": metric.compare(current, previous),
            "chart": metric.build_chart(self.scope, report, get_url),
        }

    def _build_cells(self, metrics: DoraMetrics, **filters: str) -> list[tuple[str, str]]:
        """Return each metric's value and drill-down URL. A missing value has no URL."""
        url = self.get_url("delivery-deployments", None, **filters) + "&show="
        return [
            (
                metric.format_value(metrics),
                "" if metric.get_value(metrics) is None else url + metric.selection,
            )
            for metric in METRICS
        ]


class DeploymentListPage(ReportPage):
    """``/delivery/deployments/``: the deployments behind a figure or a bucket."""

    template_name = "assurance/dora/deployments.html"

    @cached_property
    def selection(self) -> str:
        return self._get_choice("show", _SELECTION_LABELS) or "all"

    @cached_property
    def kind(self) -> str:
        return self._get_choice("kind", _KIND_LABELS)

    @property
    def has_models(self) -> bool | None:
        return self.kind == "models" if self.kind else None

    def get_context(self) -> dict[str, Any]:
        number = self.request.GET.get("page", "1")
        if not number.isdecimal() or len(number) > _MAX_PAGE_DIGITS or int(number) < 1:
            raise Http404("The page number must be a positive whole number.")
        page = int(number)
        count, outcomes = list_outcomes(
            self.scope,
            self.selection,
            models=self.has_models,
            limit=PAGE_SIZE,
            offset=(page - 1) * PAGE_SIZE,
        )
        get_url = partial(self.get_url, "delivery-deployments", show=self.selection, kind=self.kind)
        return {
            **super().get_context(),
            "crumbs": [("Insights", self.get_url("delivery"))],
            "selection": self.selection,
            "kind": self.kind,
            "kind_label": _KIND_LABELS.get(self.kind),
            "count": f"{count:,} deployment{'' if count == 1 else 's'}",
            "rows": [
                (row, format_duration(row.lead_seconds), format_duration(row.restore_seconds))
                for row in outcomes
            ],
            "tabs": [
                {"label": label, "url": get_url(show=name), "is_current": name == self.selection}
                for name, label in _SELECTION_LABELS.items()
            ],
            "export_url": self.get_url(
                "delivery-deployments-export", show=self.selection, kind=self.kind
            ),
            "newer_url": get_url(page=page - 1) if page > 1 else "",
            "older_url": get_url(page=page + 1) if page * PAGE_SIZE < count else "",
        }

    def _get_choice(self, name: str, choices: dict[str, str]) -> str:
        value = self.request.GET.get(name, "")
        if value and value not in choices:
            raise Http404(f"The parameter {name} must be one of: {', '.join(choices)}.")
        return value
