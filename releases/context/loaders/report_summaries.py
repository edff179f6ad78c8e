"""One query for what kinds of report a change has, and the earlier versions that it includes."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from django.db.models import Case, F, Q, QuerySet, TextField, When
from django.db.models.functions import Cast

from catalog.models import ArtifactVersion, UserKind
from common.db.arrays import is_in_subquery
from common.db.compiled_query import compiled_values
from releases.models import Evidence
from report_formats.discovery import get_uploadable_kinds


class ReportSummary(NamedTuple):
    """A current or replaced report.

    Attributes:
        facts: as JSON, if it is the change's own and they can be adverse.
        artifact_id: None for a report about a release.
    """

    pk: int
    kind: str
    outcome: str
    facts: str | None
    version_id: int | None
    release_id: int | None
    artifact_id: int | None
    uploader_id: int
    uploader_kind: str
    confirmation_ids: list[int] | None

    @property
    def is_manual(self) -> bool:
        return self.uploader_kind == UserKind.PERSON or bool(self.confirmation_ids)

    def can_repeat(self, earlier: "ReportSummary") -> bool:
        """A person's upload does not end what CI or another person has reported."""
        return not self.is_manual or (earlier.is_manual and self.uploader_id == earlier.uploader_id)

    @property
    def subject_id(self) -> int:
        return self.version_id or self.release_id or 0


class ReportSummaries(NamedTuple):
    own: Sequence[ReportSummary]
    included: Sequence[ReportSummary]

    def find_unrepeated(self) -> Iterator[int]:
        """Yield the included reports whose kind neither the change nor a later included version has."""
        later: dict[tuple[str, int | None], list[ReportSummary]] = defaultdict(list)
        for row in sorted(self.included, key=lambda row: -row.subject_id):
            of_artifact = later[row.kind, row.artifact_id]
            newer = (other for other in of_artifact if other.subject_id > row.subject_id)
            if not (any(other.can_repeat(row) for other in newer) or self._has_own_rerun(row)):
                yield row.pk
            of_artifact.append(row)

    def _has_own_rerun(self, report: ReportSummary) -> bool:
        return any(
            row.kind == report.kind and row.can_repeat(report)
            for row in self.own
            if report.artifact_id is None or row.artifact_id in {None, report.artifact_id}
        )


def load_report_summaries(
    versions: list[int], releases: list[int], included: list[int]
) -> ReportSummaries:
    kinds = [kind.kind for kind in get_uploadable_kinds() if kind.adverse_facts]
    own, others = [], []
    for row in map(ReportSummary._make, _load(versions, releases, included, kinds)):
        if row.version_id in versions or row.release_id in releases:
            own.append(row)
        else:
            others.append(row)
    return ReportSummaries(own, others)


@compiled_values
def _load(
    versions: list[int], releases: list[int], included: list[int], kinds: list[str]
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
    rows = reports.alias(has_facts=is_own & Q(kind__in=kinds)).annotate(text=facts)
    return rows.order_by().values_list(
        "pk", "kind", "outcome", "text", "artifact_version", "release", "artifact_version__artifact",
        "added_by", "added_by__kind", "confirmation_ids",
    )  # fmt: skip
