"""The severe vulnerabilities of a change request, beside those of the versions that it replaces.

Only stored advisories are read, so an unavailable feed delays nothing.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from django.db.models import Q, QuerySet

from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_values
from deployments.advisories.ecosystems import find_scope
from deployments.advisories.models import KEV, ExploitedVulnerability, Feed, FeedSettings
from deployments.advisories.states import FeedStatus, MatchReason, MatchStatus
from deployments.advisories.support import has_ended
from deployments.inventory.acceptances import FindingIndex, load_acceptances
from deployments.inventory.assessment import Assessment, Assessor
from deployments.inventory.feed_matches import FeedMatch, load_matches
from deployments.inventory.findings import (
    IndexedFinding,
    load_findings,
    load_statements,
    load_waivers,
)
from deployments.inventory.running import Location, Report, RunningArtifact, attach_reports
from deployments.inventory.unmatched_reports import preview_matches
from releases.context.change import ChangeContext
from releases.context.exposure import FeedGaps, KnownVulnerability
from releases.context.reports import SEVERE
from releases.models import Evidence, ReportComponent
from releases.models.evidence import is_about_content
from releases.models.inventory import Package

_Items = Mapping[ArtifactVersion, RunningArtifact]


def uses_feeds() -> bool:
    return bool(_load_enabled_settings())


@compiled_values
def _load_enabled_settings() -> QuerySet[FeedSettings, Any]:
    return FeedSettings.objects.filter(enabled=True).values_list("pk")


def find_feed_gaps(context: ChangeContext) -> FeedGaps:
    about = Q(is_about_content([row.pk for row in context.changed])) | Q(release=context.release.pk)
    sboms = list(Evidence.objects.current().filter(about, kind="sbom").values_list("pk", flat=True))
    components = ReportComponent.objects.filter(evidence__in=sboms, is_canonical=True)
    kinds = components.order_by().values_list("package__ecosystem", "distribution").distinct()
    scopes = {scope for row in kinds if (scope := find_scope(*row))}
    feeds = Feed.objects.exclude(synced_at=None).in_bulk()
    return FeedGaps(
        missing=sorted({scope.feed for scope in scopes} - feeds.keys()),
        ended_releases=sorted(map(str, filter(has_ended, scopes))),
        lacks_kev=bool(scopes) and (KEV not in feeds or feeds[KEV].status != FeedStatus.CURRENT),
    )


def find(context: ChangeContext) -> list[KnownVulnerability]:
    """Return the critical, high and exploited findings of scans, and the feeds' urgent matches."""
    reports = context.reports
    has_findings = reports.severe_findings or reports.adverse
    if not (context.exposure.uses_feeds or has_findings or context.restored):
        return []
    requested, deployed = _load_items(context)
    assessor = _load_assessor(context, [*requested.values(), *deployed.values()])
    return [
        vulnerability
        for version, item in requested.items()
        for vulnerability in _compare(context, assessor, version, item, deployed.get(version))
    ]


def _load_items(context: ChangeContext) -> tuple[_Items, _Items]:
    """Return the requested artifacts and those that they replace, each with the reports that count."""
    releases = {item.artifact_version: item.source_id or item.release_id for item in context.items}
    requested = {row: _build_item(context, row, releases[row]) for row in context.versions}
    deployed = {
        step.to: _build_item(
            context, row.version, context.exposure.deployed_release_ids[step.to.artifact_id]
        )
        for step in context.steps
        for row in step.present
        if row.is_certain and step.to.artifact_id not in context.exposure.uncleared_artifact_ids
    }
    attach_reports([*requested.values(), *deployed.values()])
    _drop_reports(deployed, {row.pk for row in context.exposure.claims_about_deployed})
    _drop_reports(requested, _find_vex_claims(context, requested.values()))
    if context.exposure.uses_feeds:
        for report in (*context.exposure.replaced_sboms, *context.reports.unrepeated_sboms):
            _restore_sbom(requested, report)
    return requested, deployed


def _restore_sbom(items: _Items, sbom: Evidence) -> None:
    """Neither a person's upload nor a build without the SBOM job ends what CI has reported."""
    subject = sbom.artifact_version
    fields = (
        sbom.pk,
        sbom.kind,
        sbom.name,
        sbom.named_by,
        sbom.added_at,
        sbom.valid_until,
        sbom.outcome,
    )
    report = Report(*fields, is_complete=True, is_about_release=subject is None)
    for version, item in items.items():
        is_listed = any(row.id == sbom.pk for row in item.reports)
        if not is_listed and (subject is None or subject.artifact_id == version.artifact_id):
            item.reports = [*item.reports, report]


def _build_item(
    context: ChangeContext, version: ArtifactVersion, release_id: int
) -> RunningArtifact:
    project, environment = context.project, context.environment
    return RunningArtifact(
        Location(environment.pk, project.pk, project.slug, environment.name, environment.tier),
        version.artifact.name,
        version.pk,
        version.version,
        version.digest,
        number=context.change_request.pk,
        release_id=release_id,
    )


def _find_vex_claims(context: ChangeContext, items: Iterable[RunningArtifact]) -> set[int]:
    """Return the IDs of the VEX documents that someone involved in the change uploaded."""
    ids = [row.id for item in items for row in item.reports if row.kind == "vex"]
    reports = list(Evidence.objects.filter(pk__in=ids).defer("facts"))
    return {row.pk for row in context.exposure.select_from_involved(reports)}


def _drop_reports(items: _Items, ids: set[int]) -> None:
    for item in items.values():
        item.reports = [report for report in item.reports if report.id not in ids]


def _load_assessor(context: ChangeContext, items: Sequence[RunningArtifact]) -> Assessor:
    matched = items if context.exposure.uses_feeds else ()
    previewed = preview_matches(matched)  # first, because a worker may store them meanwhile
    involvement = context.people.involvement
    acceptances = [
        row
        for row in load_acceptances([context.project.pk] if matched else [])
        if not involvement.reason(row.settled_by_id or 0, context.at)
    ]
    return Assessor(
        _load_scanned(context, items),
        {
            pk: list(map(_restore_missing, rows))
            for pk, rows in {**load_matches(matched), **previewed}.items()
        },
        load_statements(items),
        load_waivers(items),
        FindingIndex(acceptances),
    )


def _restore_missing(match: FeedMatch) -> FeedMatch:
    """An advisory that left its feed was not withdrawn, so approvers still see its last version."""
    is_missing = match.reason == MatchReason.MISSING_RECORD
    return match._replace(status=MatchStatus.AFFECTED) if is_missing else match


def _load_scanned(
    context: ChangeContext, items: Sequence[RunningArtifact]
) -> Mapping[int, Sequence[IndexedFinding]]:
    """Most scanners do not say what is exploited. That decides whether a rollback needs an approver."""
    by_report = load_findings(items)
    if not (context.restored and context.exposure.uses_feeds):
        return by_report
    names = {row.name for rows in by_report.values() for row in rows}
    exploited = ExploitedVulnerability.objects.in_bulk(names)
    return {
        pk: [row._replace(is_exploited=True) if row.name in exploited else row for row in rows]
        for pk, rows in by_report.items()
    }


def _compare(
    context: ChangeContext,
    assessor: Assessor,
    version: ArtifactVersion,
    item: RunningArtifact,
    deployed: RunningArtifact | None,
) -> Iterator[KnownVulnerability]:
    running = {
        (row.finding.name, Package.build_short_key(row.finding.reported_name), level)
        for row in (assessor.assess(deployed) if deployed else ())
        for level in _get_levels(row.finding)
    }
    uploads = {report.id: report.added_at for report in item.reports}
    is_changed = version in context.changed
    for row in filter(_is_severe, assessor.assess(item)):
        finding, levels = row.finding, _get_levels(row.finding)
        key, since = Package.build_short_key(finding.reported_name), uploads[finding.report_id]
        new_levels = (level for level in levels if (finding.name, key, level) not in running)
        yield KnownVulnerability(
            version=version,
            report_id=finding.report_id,
            name=finding.name,
            reported_id=finding.reported_id,
            package=finding.reported_name,
            package_key=key,
            package_version=finding.version,
            fixed_in=finding.fixed_in,
            levels=levels,
            new_levels=frozenset(new_levels if is_changed else ()),
            is_from_feed=finding.is_from_feed,
            has_exception=bool(row.suppressed_by or row.is_waived or row.acceptance),
            since=max(since, finding.match.matched_at)
            if finding.match and finding.is_from_feed
            else since,
        )


def _is_severe(assessment: Assessment) -> bool:
    finding = assessment.finding
    if finding.is_from_feed and finding.match:
        return finding.match.is_urgent
    return bool(_get_levels(finding))


def _get_levels(finding: IndexedFinding) -> frozenset[str]:
    levels = {
        "high": finding.severity in SEVERE,
        "critical": finding.severity == "critical",
        "known_exploited": finding.is_exploited,
        "malware": finding.match.is_malware
        if finding.is_from_feed and finding.match
        else finding.reported_id.startswith("MAL-"),
    }
    return frozenset(level for level, is_reached in levels.items() if is_reached)
