"""Load release-level dataset reports."""

from collections import defaultdict
from collections.abc import Collection, Mapping

from releases.comparing.known import says_something
from releases.models import DATA_KINDS, Evidence


def reports_of(releases: Collection[int]) -> Mapping[int, list[Evidence]]:
    """Return the latest report of each name, by release ID. Runs one query.

    An empty latest report is omitted, and still supersedes earlier ones.
    """
    reports: dict[int, list[Evidence]] = defaultdict(list)
    rows = Evidence.objects.counting().filter(release__in=releases, kind__in=DATA_KINDS)
    for row in rows.order_by("release_id", "kind", "-id"):
        if row.release_id and says_something(row):
            reports[row.release_id].append(row)
    return reports
