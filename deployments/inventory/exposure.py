"""Read the stored exposure and health of environments. Stale rows are derived again first."""

from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any, NamedTuple

from django.contrib.postgres.aggregates import ArrayAgg
from django.db.models import Case, Exists, Func, OuterRef, Q, QuerySet, When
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


class _Group(NamedTuple):
    """Environments with the same flags. ``project_ids`` has one entry for each environment."""

    is_stale: bool | None
    has_problem: bool | None
    has_gaps: bool | None
    project_ids: list[int]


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
    """Assess the environments that the projects use. Runs two queries if no row is stale."""
    ids = list(project_ids)
    groups = _find_groups(ids)
    stale = {project for group in groups if group.is_stale for project in group.project_ids}
    if stale:
        INVENTORY.refresh(stale)
        groups = _find_groups(ids)

    with_problems: set[int] = set()
    unscanned = 0
    for group in groups:
        if group.has_problem:
            with_problems.update(group.project_ids)
        if group.has_gaps:
            unscanned += len(group.project_ids)
    return Problems(with_problems, unscanned, len(_load_critical(ids)))


def _find_groups(project_ids: list[int]) -> list[_Group]:
    return [_Group(*row) for row in _load_groups(project_ids, timezone.now())]


@compiled_values
def _load_groups(project_ids: list[int], now: datetime) -> QuerySet[Environment, Any]:
    # The summary has an overdue source only after a worker has recorded the gap.
    has_problem = Q(summary__has_problem=True) | Q(target__reported_until__lte=now)
    environments = Environment.objects.in_use().filter(project__in=project_ids).order_by()
    flagged = environments.annotate(is_stale=_is_stale(now), has_problem=has_problem)
    groups = flagged.values_list("is_stale", "has_problem", "summary__has_gaps")
    return groups.annotate(project_ids=ArrayAgg("project"))


@compiled_values
def _load_critical(project_ids: list[int]) -> QuerySet[EnvironmentSummary, Any]:
    summaries = EnvironmentSummary.objects.filter(project__in=project_ids).exclude(critical=[])
    in_use = summaries.filter(environment__in=Environment.objects.in_use()).order_by()
    return in_use.values_list(Func("critical", function="unnest")).distinct()


def _is_stale(now: datetime | Now) -> Q:
    return is_outdated(now) | Q(Exists(INVENTORY.marks.filter(key=OuterRef("project"))))
