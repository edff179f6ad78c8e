"""CSV exports of the DORA metrics and of the deployments behind them."""

from collections.abc import Sequence
from typing import Any, Final

from django.http import HttpRequest, HttpResponse, HttpResponseBadRequest

from assurance.csv_text import build_csv
from assurance.dora_metrics.calculation import compute_dora_report
from assurance.dora_metrics.forms import ReportFilterForm
from assurance.dora_metrics.outcomes import list_outcomes
from assurance.dora_metrics.pages import DeploymentListPage, ReportPage
from catalog.views.csv_download import download_csv

_METRIC_COLUMNS: Final = (
    "deployments", "per_day", "lead_seconds", "attempts", "failures", "failure_rate", "restore_seconds",
)  # fmt: skip
_DEPLOYMENT_COLUMNS: Final = (
    "number", "finished_at", "project", "environment", "release", "kind", "outcome", "lead_seconds",
    "restore_seconds", "fixed_by", "incident", "report_only",
)  # fmt: skip


class MetricsCsvExport(ReportPage):
    """``/delivery/export.csv``: the totals, the previous period, and a row per bucket and project."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        if self.form.errors:
            return _reject(self.form)
        scope, report = self.scope, compute_dora_report(self.scope)
        groups = [
            *(("period", kind, scope, metrics) for kind, metrics in report.by_kind.items()),
            *(
                ("previous_period", kind, scope.previous, metrics)
                for kind, metrics in report.previous.items()
            ),
            *(("trend", "all", bucket, metrics) for bucket, metrics in report.trend),
            *(
                ("project", project.slug, scope, report.by_project[project.pk])
                for project in self.form.projects
                if project.pk in report.by_project
            ),
        ]
        rows = (
            [group, name, period.start, period.end, *_get_cells(metrics, _METRIC_COLUMNS)]
            for group, name, period, metrics in groups
        )
        return download_csv(
            "dora-metrics", build_csv(("group", "name", "from", "to", *_METRIC_COLUMNS), rows)
        )


class DeploymentsCsvExport(DeploymentListPage):
    """``/delivery/deployments/export.csv``: all pages of the list."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        if self.form.errors:
            return _reject(self.form)
        _, outcomes = list_outcomes(self.scope, self.selection, models=self.has_models)
        rows = (_get_cells(outcome, _DEPLOYMENT_COLUMNS) for outcome in outcomes)
        return download_csv(
            "deployments", build_csv(("change_request", *_DEPLOYMENT_COLUMNS[1:]), rows)
        )


def _get_cells(record: object, names: Sequence[str]) -> list[Any]:
    values = (getattr(record, name) for name in names)
    return [round(value, 4) if isinstance(value, float) else value for value in values]


def _reject(form: ReportFilterForm) -> HttpResponse:
    return HttpResponseBadRequest(form.errors.as_text(), content_type="text/plain; charset=utf-8")
