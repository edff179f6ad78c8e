"""One query for what kinds of report a change has, and the earlier versions that it includes."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from django.db.models import Case, F, Q, QuerySet, TextField, When
from django.db.models.functions import Cast

from catalog.models import ArtifactVersion
from common.db.arrays import is_in_subquery
from common.db.compiled_query import compiled_values
from releases.models import Evidence
from report_formats.discovery import get_uploadable_kinds


class ReportSummary(NamedTuple):
    """A current or replaced report.

    Attributes:
        facts: as JSON, if they can be adverse in a way that counts for the change.
    """

    pk: int
    kind: str
    outcome: str
    facts: str | None
    version_id: int | None
    release_id: int | None


class ReportSummaries(NamedTuple):
    own: Sequence[ReportSummary]
    included: Sequence[ReportSummary]


def load_report_summaries(
    versions: list[int], releases: list[int], included: list[int]
) -> ReportSummaries:
    kinds = [kind for kind in get_uploadable_kinds() if kind.adverse_facts]
    own_kinds = [kind.kind for kind in kinds]
    # A scan's serious facts are among its failures.
    included_kinds = [
        kind.kind
        for kind in kinds
        if not kind.names_flaws and any(fact.is_serious for fact in kind.adverse_facts)
    ]
    rows = _load(versions, releases, included, own_kinds, included_kinds)
    own, others = [], []
    for row in map(ReportSummary._make, rows):
        if row.version_id in versions or row.release_id in releases:
            own.append(row)
        else:
            others.append(row)
    return ReportSummaries(own, others)


@compiled_values
def _load(
    versions: list[int],
    releases: list[int],
    included: list[int],
    own_kinds: list[str],
    included_kinds: list[str],
) -> QuerySet[Any, Any]:
    is_own = Q(artifact_version__in=versions) | Q(release__in=releases)
    # The history names only one build of each commit.
    builds = ArtifactVersion.objects.filter(pk__in=included).exclude(commit="").order_by()
    builds = builds.filter(artifact__versions__commit=F("commit"))
    is_included = (
        Q(artifact_version__in=included)
        | Q(is_in_subquery("artifact_version", builds.values("artifact__versions")))
        | Q(is_in_subquery("release", builds.values("artifact__versions__releases")))
    )
    reports = Evidence.objects.without_monitoring().filter(is_own | is_included)
    facts = Case(When(has_facts=True, then=Cast("facts", TextField())))
    has_facts = (is_own & Q(kind__in=own_kinds)) | Q(kind__in=included_kinds)
    rows = reports.alias(has_facts=has_facts).annotate(text=facts).order_by()
    return rows.values_list("pk", "kind", "outcome", "text", "artifact_version", "release")
