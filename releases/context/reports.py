"""The reports about a change request's content, whether or not a gate reads them."""

from collections.abc import Collection, Mapping, Sequence
from itertools import chain
from typing import Any, Final, NamedTuple

import orjson
from django.db.models import Case, Exists, OuterRef, Q, QuerySet, When

from catalog.artifacts.identity import shares_digest
from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query, compiled_values
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.rebuilds import find_releases_of_builds
from releases.context.fact import FactGroup, fact
from releases.context.loaders.repeated_checks import find_unrepeated, load_comparable_reports
from releases.context.loaders.report_summaries import (
    ReportSummaries,
    ReportSummary,
    load_report_summaries,
)
from releases.evidence.current_reports import get_merged_reports
from releases.evidence.earlier_builds import (
    EarlierReports,
    is_adverse,
    load_release_reports,
    load_version_reports,
)
from releases.evidence.prompt_evaluations import was_evaluated_again
from releases.models import ChangeKind, ChangeRequest, Evidence
from releases.models.evidence import is_about_content
from releases.models.inventory import INDEXED_KINDS, ReportFinding
from report_formats.discovery import get_evidence_kind, get_scanner_kinds
from report_formats.kind import ScanFinding
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Parsed

FAILED_OUTCOMES: Final = (EvidenceOutcome.FAIL, EvidenceOutcome.ERROR)


SEVERE: Final = ("critical", "high")
"""The severities that are named whether they are new or not."""


class SubjectReports(NamedTuple):
    """The current and replaced reports about an item or, without a version, about a release."""

    version: ArtifactVersion | None
    is_changed: bool
    reports: Sequence[Evidence]


class UploadCircumstances(NamedTuple):
    """How a manual report arrived."""

    report_id: int
    digest: str | None
    has_replaced: bool
    is_late: bool
    """Whether its content had been requested in the environment already."""


class ReportFacts(FactGroup):
    """``ChangeContext.reports``."""

    @fact
    def adverse(self) -> list[SubjectReports]:
        """The reports of each kind with a failure or an adverse fact, of any label, name or earlier build."""
        kinds = _find_adverse_kinds(self._summaries.own)
        earlier = self.of_earlier_builds
        inherited = chain(earlier.of_release, *earlier.by_version.values())
        kinds |= {row.kind for row in inherited if is_adverse(row)}
        if not kinds:
            return []
        change, rows = self._change, _load_reports(*self._subjects, sorted(kinds))
        changed = change.changed or change.versions
        # One source release's report is no rerun of another's.
        by_source = {
            source.pk: [row for row in rows if row.release_id == source.pk]
            for source in change.sources
        }
        of_release = [row for row in rows if row.release_id and row.release_id not in by_source]
        of_release += [row for row in earlier.of_release if row.kind in kinds]
        return [
            *(
                SubjectReports(
                    version,
                    version in changed,
                    [row for row in earlier.by_version[version.pk] if row.kind in kinds]
                    + [row for row in rows if row.artifact_version_id in ids],
                )
                for version, ids in self._labels.items()
            ),
            *(
                SubjectReports(None, is_changed=True, reports=own)
                for own in (of_release, *by_source.values())
            ),
        ]

    @fact
    def unrepeated(self) -> list[Evidence]:
        """The reports of included versions whose job did not run again, of each kind with an adverse one."""
        kinds = _find_adverse_kinds(self._summaries.included)
        return self._find_unrepeated(kinds, Q()) if kinds else []

    @fact
    def unrepeated_sboms(self) -> list[Evidence]:
        """The SBOMs of included versions and earlier builds whose job did not run again."""
        if not self.may_inherit_sboms:
            return []
        builds = self._earlier_builds
        releases = find_releases_of_builds(self._change.release, builds)
        of_builds = Q(is_about_content([row.pk for row in builds])) | Q(release__in=releases)
        return self._find_unrepeated({"sbom"}, of_builds)

    @property
    def may_inherit_sboms(self) -> bool:
        own, included = self._summaries
        empty = [row for row in own if row.outcome == EvidenceOutcome.INCONCLUSIVE]
        return bool(self._earlier_builds) or any(row.kind == "sbom" for row in (*included, *empty))

    @fact
    def of_earlier_builds(self) -> EarlierReports:
        """Content that is deployed, or that a rollback restores, inherits only the tests of its label."""
        change = self._change
        is_recovery = change.restored and not change.restored_unapproved
        new = [] if is_recovery else change.changed
        builds = change.past.other_builds if new else {}
        by_version = {}
        for row in change.versions:
            reports = load_version_reports(row, builds.get(row, ()))
            by_version[row.pk] = reports if row in new else _select_tests(reports)
        of_release = load_release_reports(change.release, self._earlier_builds if new else ())
        return EarlierReports(by_version, of_release if new else _select_tests(of_release))

    @fact
    def merged(self) -> Mapping[tuple[int, str], Parsed]:
        """The metrics, scans and VEX documents of the requested and deployed versions, by ID and kind."""
        change = self._change
        ids = {*(version.pk for version in change.versions), *change.applied_version_ids.values()}
        vex = (gate.excused_by for gate in change.gates.definitions if gate.excused_by)
        return get_merged_reports(
            ids, {"metrics", *vex, *(row.kind for row in get_scanner_kinds())}
        )

    @fact
    def severe_findings(self) -> list[tuple[int, ScanFinding]]:
        """The inventory's critical and high findings, each with its version's ID."""
        versions = self._change.versions
        rows = _load_severe_findings([row.pk for row in versions], self._change.release.pk)
        return [
            (version.pk, ScanFinding(*row))
            for artifact_id, *row in rows
            for version in versions
            if artifact_id in {None, version.artifact_id}
        ]

    @property
    def has_inventory(self) -> bool:
        """Whether there is any scan or SBOM."""
        return any(map(self.count, INDEXED_KINDS))

    def count(self, kind: str) -> int:
        """Return the number of current and replaced reports of a kind."""
        return sum(row.kind == kind for row in self._summaries.own)

    def get_upload_circumstances(self, report_ids: Collection[int]) -> list[UploadCircumstances]:
        digests = [version.digest for version in self._change.versions]
        rows = _load_circumstances(list(report_ids), self._change.environment.pk, digests)
        return [UploadCircumstances(*row) for row in rows]

    def _find_unrepeated(self, kinds: set[str], also: Q) -> list[Evidence]:
        change = self._change
        own, included = ({row.pk for row in rows if row.kind in kinds} for rows in self._summaries)
        condition = Q(kind__in=kinds) & (Q(pk__in=own | included) | also)
        reports = load_comparable_reports(condition, change.release, change.versions)
        unrepeated = find_unrepeated(
            [row for row in reports if row.pk not in own or row.replaced_by_id],
            [row for row in reports if row.pk in own],
            [*self._included_versions, *change.versions],
        )
        remaining = (row for row in unrepeated if not was_evaluated_again(row, reports))
        return sorted(remaining, key=lambda row: row.pk)

    @property
    def _earlier_builds(self) -> list[ArtifactVersion]:
        builds = self._change.past.other_builds
        return [row for version, rows in builds.items() for row in rows if row.pk < version.pk]

    @fact
    def _labels(self) -> dict[ArtifactVersion, set[int]]:
        same = self._change.same_content
        return {
            row: {other.pk for other in (row, *same[row.pk]) if shares_digest(row, other)}
            for row in (step.to for step in self._change.steps)
        }

    @property
    def _subjects(self) -> tuple[list[int], list[int]]:
        releases = [*self._change.same_release_ids, *(row.pk for row in self._change.sources)]
        return list(chain(*self._labels.values())), releases

    @fact
    def _summaries(self) -> ReportSummaries:
        return load_report_summaries(*self._subjects, [row.pk for row in self._included_versions])

    @fact
    def _included_versions(self) -> list[ArtifactVersion]:
        change = self._change
        included = [] if change.kind == ChangeKind.ROLLBACK else change.release_history.versions
        known = {*change.versions, *(row.version for row in change.deployed)}
        return [
            row
            for row in included
            if row not in known and row.artifact.kind not in NON_CUMULATIVE_KINDS
        ]


def _find_adverse_kinds(reports: Sequence[ReportSummary]) -> set[str]:
    return {
        row.kind
        for row in reports
        if row.outcome in FAILED_OUTCOMES
        or (row.facts and _has_adverse_fact(row.kind, orjson.loads(row.facts)))
    }


def _select_tests(reports: Sequence[Evidence]) -> list[Evidence]:
    return [row for row in reports if get_evidence_kind(row.kind).tracks_cases]


def _has_adverse_fact(kind: str, facts: Mapping[str, Any]) -> bool:
    return any(row.describe(facts) for row in get_evidence_kind(kind).adverse_facts)


def _select_reports(versions: list[int], releases: list[int]) -> QuerySet[Evidence]:
    reports = Evidence.objects.without_monitoring()
    return reports.filter(Q(artifact_version__in=versions) | Q(release__in=releases))


@compiled_query(
    "run",
    "added_by",
    "release",
    "release__project",
    "artifact_version",
    "artifact_version__artifact",
)
def _load_reports(versions: list[int], releases: list[int], kinds: list[str]) -> QuerySet[Evidence]:
    return _select_reports(versions, releases).filter(kind__in=kinds).order_by("pk")


@compiled_values
def _load_severe_findings(versions: list[int], release_id: int) -> QuerySet[Any, Any]:
    reports = Evidence.objects.current().filter(
        Q(is_about_content(versions)) | Q(release=release_id)
    )
    findings = ReportFinding.objects.filter(
        evidence__in=reports.values("pk"), severity__in=SEVERE, is_ignored=False
    )
    return findings.order_by("pk").values_list(
        "evidence__artifact_version__artifact", "vulnerability__reported_id", "severity",
        "reported_name", "version",
    )  # fmt: skip


@compiled_values
def _load_circumstances(
    ids: list[int], environment_id: int, digests: list[str]
) -> QuerySet[Any, Any]:
    requests = ChangeRequest.objects.filter(
        environment=environment_id,
        release__artifact_versions__digest__in=digests,
        requested_at__lt=OuterRef("added_at"),
        deployed_at=None,
    )
    # An item's report is not late because another item, such as an unchanged chart, was requested before.
    for_item = requests.filter(
        release__artifact_versions__digest=OuterRef("artifact_version__digest")
    )
    reports = Evidence.objects.filter(pk__in=ids).alias(
        is_item=Q(artifact_version__digest__in=digests)
    )
    reports = reports.annotate(
        has_replaced=Exists(Evidence.objects.filter(replaced_by=OuterRef("pk"))),
        is_late=Case(
            When(is_item=True, then=Exists(for_item)),
            default=Exists(requests),
        ),
    )
    return reports.order_by("pk").values_list(
        "pk", "artifact_version__digest", "has_replaced", "is_late"
    )
