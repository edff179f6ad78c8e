"""Read the stored exposure and health of environments. Stale rows are derived again first."""

from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any, NamedTuple

from django.db.models import Case, Exists, OuterRef, Q, QuerySet, When
from django.db.models.functions import Now
from django.utils import timezone

from catalog.models import Environment
from common.db.compiled_query import compiled_values
from deployments.inventory.table import INVENTORY, is_outdated
from deployments.models import EnvironmentSummary


class Problems(NamedTuple):
    """The projects with a problem, and the number of environments whose scans may miss one."""

    project_ids: set[int]
    unscanned_environments: int
    critical_vulnerabilities: int


def with_exposure(environments: QuerySet[Environment]) -> QuerySet[Environment]:
    """Add the annotation that ``get_critical_vulnerabilities`` reads."""
    critical = Case(When(_is_stale(Now()), then=None), default="summary__critical")
    return environments.annotate(critical=critical)


def get_critical_vulnerabilities(environments: Collection[Environment]) -> Mapping[int, list[str]]:
    """Return ``EnvironmentSummary.critical`` of environments from ``with_exposure``, by ID."""
    critical = {environment.pk: vars(environment)["critical"] for environment in environments}
    if stale := {row.project_id for row in environments if critical[row.pk] is None}:
        INVENTORY.refresh(stale)
        summaries = EnvironmentSummary.objects.filter(project__in=stale)
        critical.update(summaries.values_list("pk", "critical"))
    return critical


def find_problems(project_ids: Collection[int]) -> Problems:
    """Assess the environments that the projects use. Runs one query if no row is stale."""
    rows = _load_summaries(list(project_ids), timezone.now())
    if stale := {project for project, is_stale, *_ in rows if is_stale}:
        INVENTORY.refresh(stale)
        rows = _load_summaries(list(project_ids), timezone.now())
    with_problems: set[int] = set()
    vulnerabilities: set[str] = set()
    unscanned = 0
    for project, _, has_problem, has_gaps, critical in rows:
        if has_problem:
            with_problems.add(project)
        if has_gaps:
            unscanned += 1
        vulnerabilities.update(critical or ())
    return Problems(with_problems, unscanned, len(vulnerabilities))


@compiled_values
def _load_summaries(project_ids: list[int], now: datetime) -> QuerySet[Environment, Any]:
    # The summary has an overdue source only after a worker has recorded the gap.
    has_problem = Q(summary__has_problem=True) | Q(target__reported_until__lte=now)
    environments = Environment.objects.in_use().filter(project__in=project_ids).order_by()
    return environments.annotate(is_stale=_is_stale(now), has_problem=has_problem).values_list(
        "project", "is_stale", "has_problem", "summary__has_gaps", "summary__critical"
    )


def _is_stale(now: datetime | Now) -> Q:
    return is_outdated(now) | Q(Exists(INVENTORY.marks.filter(key=OuterRef("project"))))
