"""Mark the inventory and open requests as stale, in the transaction that changes matches or coverage."""

from collections.abc import Collection, Iterable

from django.db.models import Q

from catalog.models import ArtifactVersion, Project, StaleMark
from common.db.arrays import is_in
from releases.changes.reevaluation import mark_for_evaluation
from releases.evidence.later_versions import find_later_items
from releases.models import Evidence, ReleaseItem


def mark_projects_stale(project_ids: Iterable[int]) -> None:
    """Mark the projects, for a change that no trigger notices."""
    StaleMark.objects.bulk_create(StaleMark(table_name="inventory", key=pk) for pk in project_ids)


def mark_reports_stale(report_ids: Collection[int]) -> None:
    """Mark the projects of reports that were just matched, or whose matches changed."""
    reports = Evidence.objects.filter(is_in("pk", report_ids)).order_by()
    mark_projects_stale(reports.values_list("project", flat=True).distinct())


def mark_requests_stale(report_ids: Collection[int]) -> None:
    """Have the open requests that include the content of these reports evaluated again."""
    reports = Evidence.objects.filter(is_in("pk", report_ids)).order_by()
    digests = reports.values("artifact_version__digest")
    items = ReleaseItem.objects.filter(artifact_version__digest__in=digests)
    in_releases = ReleaseItem.objects.filter(release__in=reports.values("release")).order_by()
    subjects = reports.values("artifact_version").union(in_releases.values("artifact_version"))
    later = find_later_items(ArtifactVersion.objects.filter(pk__in=subjects))
    mark_for_evaluation(
        Q(release__in=items.values("release"))
        | Q(release__in=reports.values("release"))
        | Q(release__in=later.values("release"))
    )


def mark_all_stale() -> None:
    """Mark every project, because the settings or a feed's status changed."""
    mark_projects_stale(Project.objects.values_list("pk", flat=True))
