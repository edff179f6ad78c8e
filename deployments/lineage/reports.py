"""Load release-level dataset reports."""

from collections import defaultdict
from collections.abc import Collection, Mapping

from releases.model_review.comparison.version_data import is_conclusive
from releases.models import DATA_KINDS, Evidence


def get_release_data_reports(releases: Collection[int]) -> Mapping[int, list[Evidence]]:
    """Return the latest report of each name, by release ID. Runs one query.

    An empty latest report is omitted, and still supersedes earlier ones.
    """
    reports: dict[int, list[Evidence]] = defaultdict(list)
    rows = Evidence.objects.current().filter(release__in=releases, kind__in=DATA_KINDS)
    for row in rows.order_by("release_id", "kind", "-id"):
        if row.release_id and is_conclusive(row):
            reports[row.release_id].append(row)
    return reports
