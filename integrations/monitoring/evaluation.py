"""Compare a rule with the latest report about the deployed version. Only reads."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Final

from django.db.models import Q

from integrations.monitoring.models import MonitoringRule, ReportKind, RuleStatus
from releases.history import DeployedChange, DeploymentHistory
from releases.hooks import MonitoredReports
from releases.models import Evidence
from report_formats.parsing.bounded_read import truncate_line

MAX_LISTED_METRICS: Final = 5
MAX_RECENT_REPORTS: Final = 10


@dataclass(frozen=True)
class RuleResult:
    """The result of a check.

    Attributes:
        change: the deployment that introduced the version.
        since: when the status began.
        expires_at: when the status changes unless another report arrives.
        report: the report that the status is based on.
    """

    status: RuleStatus
    message: str
    change: DeployedChange | None = None
    since: datetime | None = None
    expires_at: datetime | None = None
    report: Evidence | None = None


def find_monitored_reports(
    artifact_id: int, environments: Collection[int]
) -> list[MonitoredReports]:
    """Return what the artifact's rules in these environments read, including removed rules.

    Gates skip these reports, so a rule that one person added counts only once it is confirmed.
    """
    rules = MonitoringRule.objects.filter(
        Q(confirmation_ids=[]) | Q(was_confirmed=True),
        artifact=artifact_id,
        environment__in=environments,
    )
    rows = rules.values_list("environment", "evidence", "report", "removed_at")
    return [MonitoredReports(*row) for row in rows]


def evaluate_rule(rule: MonitoringRule, now: datetime) -> RuleResult:
    """Return the rule's status. Reports from before the deployment describe tests, and are ignored."""
    artifact = rule.artifact
    change = DeploymentHistory.load(rule.environment_id).last_change([artifact.pk])
    if change is None:
        return RuleResult(RuleStatus.NOT_DEPLOYED, f"{artifact.display_name} is not deployed.")
    reports = Evidence.objects.filter(
        artifact_version__artifact=artifact,
        artifact_version__digest=change.items[artifact.pk].digest,
        kind=rule.evidence,
        added_at__gte=change.deployed_at,
        **({"name": rule.report} if rule.report else {}),
    )
    report = reports.order_by("-pk").first()
    if report is None:
        message = f"No {rule.report_label} has arrived since {change.label} was deployed."
        start = max(change.deployed_at, rule.created_at)
        result = RuleResult(RuleStatus.WAITING, message, change, start)
    else:
        start = report.added_at
        result = RuleResult(
            *_evaluate_report(rule, report, now), change, start, report.valid_until, report
        )
    if rule.max_silence_hours is None:
        return result
    due_at = start + timedelta(hours=rule.max_silence_hours)
    if now < due_at:
        return replace(result, expires_at=min(due_at, result.expires_at or due_at))
    if result.status == RuleStatus.BREACHED:
        return result
    message = f"The next {rule.report_label} was due by {due_at:%Y-%m-%d %H:%M} UTC."
    return RuleResult(RuleStatus.SILENT, message, change, due_at)


def _evaluate_report(
    rule: MonitoringRule, report: Evidence, now: datetime
) -> tuple[RuleStatus, str]:
    numbers = dict(_list_numbers(_get_metrics(report)))
    value = numbers.get(rule.metric)
    if rule.metric and value is None:
        return RuleStatus.NO_VALUE, _explain_missing_value(rule, report, list(numbers))
    shown = value
    if value is not None:
        shown = _round_for_display(value, rule)
        if rule.minimum is not None and value < rule.minimum:
            message = f"{rule.metric} is {shown}, below the minimum of {rule.minimum}."
            return RuleStatus.BREACHED, message
        if rule.maximum is not None and value > rule.maximum:
            message = f"{rule.metric} is {shown}, above the maximum of {rule.maximum}."
            return RuleStatus.BREACHED, message
    if report.valid_until is not None and report.valid_until <= now:
        return RuleStatus.NO_VALUE, f"The latest {rule.report_label} has expired."
    if not numbers:
        return RuleStatus.NO_VALUE, f"The latest {rule.report_label} contains no numbers."
    message = f"{rule.metric} is {shown}." if rule.metric else "The latest report arrived on time."
    return RuleStatus.PASSING, message


def load_recent_numbers(project_id: int, artifact: str, kind: str, name: str) -> dict[str, float]:
    """Return the newest value of each metric in the recent reports that a rule would read."""
    reports = Evidence.objects.filter(
        project=project_id, artifact_version__artifact__name=artifact, kind=kind
    )
    if name:
        reports = reports.filter(name=name)
    numbers: dict[str, float] = {}
    for report in reports.order_by("-pk")[:MAX_RECENT_REPORTS]:
        numbers = dict(_list_numbers(_get_metrics(report))) | numbers
    return numbers


def _get_metrics(report: Evidence) -> Any:
    if report.kind != ReportKind.EVIDENTLY:
        return report.facts
    tests = report.facts.get("tests", {})
    # Without tests that ran, "no test failed" says nothing.
    has_run = tests.get("total", 0) > tests.get("skipped", 0)
    return {
        **report.facts.get("values", {}),
        "drift": report.facts.get("drift", {}),
        "tests": tests if has_run else {},
    }


def _list_numbers(value: Any, path: str = "") -> Iterator[tuple[str, float]]:
    """Yield each number with its dotted path. The parsers store only finite ones."""
    if isinstance(value, Mapping):
        for name, child in value.items():
            yield from _list_numbers(child, f"{path}.{name}" if path else name)
    elif isinstance(value, int | float) and not isinstance(value, bool):
        yield path, value


def _explain_missing_value(rule: MonitoringRule, report: Evidence, names: list[str]) -> str:
    if report.kind == ReportKind.EVIDENTLY and rule.metric in report.facts.get("not_numbers", ()):
        return f"{rule.metric} is NaN in the latest {rule.report_label}."
    message = f"The latest {rule.report_label} has no number for {rule.metric}."
    listed = ", ".join(truncate_line(name, 60) for name in names[:MAX_LISTED_METRICS])
    more = f" and {len(names) - MAX_LISTED_METRICS} more" if names[MAX_LISTED_METRICS:] else ""
    return f"{message} It has {listed}{more}." if names else message


def _round_for_display(value: float, rule: MonitoringRule) -> float:
    """Round to four decimals, unless that hides a small value or its distance from a limit."""
    rounded = round(value, 4)
    limits = (limit for limit in (rule.minimum, rule.maximum, 0) if limit is not None)
    is_near_limit = any(round(limit, 4) == rounded for limit in limits)
    return value if is_near_limit else rounded
