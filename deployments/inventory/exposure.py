"""Read the stored exposure and health of environments. Stale rows are derived again first."""

from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any, NamedTuple

from django.contrib.postgres.aggregates import ArrayAgg
from django.db.models import Case, Count, Exists, Func, OuterRef, Q, QuerySet, When
from django.db.models.functions import Now
from django.utils import timezone

from catalog.models import Environment
from common.db.arrays import is_in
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
    """Assess the environments that the projects use. Runs two queries if no row is stale."""
    environments = Environment.objects.in_use().filter(is_in("project", project_ids)).order_by()
    # The summary has an overdue source only after a worker has recorded the gap.
    has_problem = Q(summary__has_problem=True) | Q(target__reported_until__lte=timezone.now())
    aggregates = {
        "projects": ArrayAgg("project", filter=has_problem, default=[]),
        "unscanned": Count("pk", filter=Q(summary__has_gaps=True)),
    }
    totals = environments.aggregate(
        **aggregates, stale=ArrayAgg("project", filter=_is_stale(timezone.now()))
    )
    if totals["stale"]:
        INVENTORY.refresh(totals["stale"])
        totals = environments.aggregate(**aggregates)
    critical = _load_critical(list(project_ids))
    return Problems(set(totals["projects"]), totals["unscanned"], len(critical))


@compiled_values
def _load_critical(project_ids: list[int]) -> QuerySet[Environment, Any]:
    environments = Environment.objects.in_use().filter(project__in=project_ids).order_by()
    return environments.values_list(Func("summary__critical", function="unnest")).distinct()


def _is_stale(now: datetime | Now) -> Q:
    return is_outdated(now) | Q(Exists(INVENTORY.marks.filter(key=OuterRef("project"))))
