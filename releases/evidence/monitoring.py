"""Tell reports that monitor a model in production from those that evaluate it.

The two measure different data, so gates and comparisons do not read monitoring reports, and a report
replaces only reports of its own sort.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import NamedTuple

from catalog.models import ArtifactVersion, Environment, Tier
from models_registry.inventory.tiers import MODEL_KINDS
from releases.contents.deployed_versions import spans_in
from releases.hooks import MONITORED_REPORTS, MonitoredReports
from releases.models import Evidence, ReportNameSource
from releases.models.evidence import MONITORING_KINDS
from releases.state_history.reader import rollouts_in


def is_monitoring_report(report: Evidence) -> bool:
    """Return whether a new report is a monitoring report."""
    version = report.artifact_version
    if version is None or report.kind not in MONITORING_KINDS:
        return False
    return bool(find_monitoring_reports(version, [report]))


def find_monitoring_reports(
    version: ArtifactVersion, reports: Sequence[Evidence]
) -> list[Evidence]:
    """Return those of a version's reports that monitor it.

    Such a report names a production environment to which the model's rollout has started, or arrives
    after the deployment and is read by one of that environment's monitoring rules.
    """
    if version.artifact.kind not in MODEL_KINDS:
        return []
    production = Environment.objects.filter(
        project=version.artifact.project_id, tier=Tier.PRODUCTION
    ).in_bulk()
    started_at = rollouts_in(production, version)
    if not started_at:
        return []
    deployed_at = {
        span.environment_id: span.began for span in reversed(spans_in(production, [version]))
    }
    rules = MONITORED_REPORTS.load()(version.artifact_id, deployed_at)
    evaluations = _Evaluations.load(version, before=min((deployed_at or started_at).values()))
    return [
        report
        for report in reports
        if any(
            _names_environment(report, production[pk])
            for pk, began in started_at.items()
            if began <= report.added_at
        )
        or any(
            _is_read(report, rule) and not evaluations.is_rerun(report, rule)
            for rule in rules
            if deployed_at[rule.environment_id] <= report.added_at
        )
    ]


class _Evaluations(NamedTuple):
    """The names and datasets, by kind, of the reports from before the first deployment."""

    names: set[tuple[str, str]]
    datasets: set[tuple[str, str]]

    @classmethod
    def load(cls, version: ArtifactVersion, *, before: datetime) -> _Evaluations:
        reports = Evidence.objects.about_content([version.pk]).without_monitoring()
        earlier = reports.filter(kind__in=MONITORING_KINDS, added_at__lt=before)
        rows = list(earlier.values_list("kind", "name", "named_by", "facts__dataset"))
        return cls(
            {(kind, name) for kind, name, by, _ in rows if by == ReportNameSource.SENDER},
            {
                (kind, dataset)
                for kind, _, _, dataset in rows
                if dataset and isinstance(dataset, str)
            },
        )

    def is_rerun(self, report: Evidence, rule: MonitoredReports) -> bool:
        """Return whether the report repeats an evaluation, which a rule must not hide from gates."""
        dataset = report.facts.get("dataset")
        has_same_dataset = isinstance(dataset, str) and (report.kind, dataset) in self.datasets
        return (report.kind, report.name) in self.names or (has_same_dataset and not rule.name)


def _names_environment(report: Evidence, environment: Environment) -> bool:
    names = (report.name, report.facts.get("environment"))
    return any(
        isinstance(name, str) and name.strip().lower() in environment.names for name in names
    )


def _is_read(report: Evidence, rule: MonitoredReports) -> bool:
    return (
        rule.kind == report.kind
        and rule.name in {"", report.name}
        and (rule.until is None or report.added_at < rule.until)
    )
