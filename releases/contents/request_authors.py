"""The unknown authors that only a change request names, such as those of its values or scripts."""

from collections.abc import Iterator

from django.db.models import Q

from catalog.artifacts.unmatched_authors import ProviderAuthors
from catalog.models import Project
from releases.models import ChangeRequest


def find_request_authors(
    project: Project | None, text: str, limit: int | None
) -> Iterator[ProviderAuthors]:
    """Yield the unknown authors of the newest requests that have commits outside their versions' lists."""
    rows = ChangeRequest.objects.filter(
        Q(values_source__isnull=False) | Q(summary__further_commits__0__isnull=False),
        unknown_authors__icontains=text,
    )
    rows = (rows.filter(project=project) if project else rows).exclude(unknown_authors=[])
    for project_id, version_id, authors in rows.values_list(
        "project", "release__artifact_versions", "unknown_authors"
    )[:limit]:
        yield ProviderAuthors(project_id, version_id, authors or [])
