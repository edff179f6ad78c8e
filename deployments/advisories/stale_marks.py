"""Mark the stored inventory as stale, in the transaction that changes matches or coverage."""

from collections.abc import Collection, Iterable

from catalog.models import Project, StaleMark
from common.db.arrays import is_in
from releases.models import Evidence


def mark_projects_stale(project_ids: Iterable[int]) -> None:
    """Mark the projects, for a change that no trigger notices."""
    StaleMark.objects.bulk_create(StaleMark(table_name="inventory", key=pk) for pk in project_ids)


def mark_reports_stale(report_ids: Collection[int]) -> None:
    """Mark the projects of reports that were just matched, or whose matches changed."""
    reports = Evidence.objects.filter(is_in("pk", report_ids)).order_by()
    mark_projects_stale(reports.values_list("project", flat=True).distinct())


def mark_all_stale() -> None:
    """Mark every project, because the settings or a feed's status changed."""
    mark_projects_stale(Project.objects.values_list("pk", flat=True))
