"""Save evidence, record its audit event and re-evaluate the change requests that depend on it."""

from collections.abc import Collection
from typing import Any

from django.db.models import F, Min, Q, QuerySet, Subquery, Value
from django.utils import timezone

from audit.recording.record import record
from catalog.artifacts.identity import has_any_digest, prefetch_same_content
from catalog.models import ArtifactVersion, User
from common.db.compiled_query import compiled_values
from releases.audit_events import ReleaseEvent
from releases.changes.queue import enqueue_version_recheck
from releases.changes.reevaluation import mark_for_evaluation
from releases.contents.same_releases import find_same_releases
from releases.evidence.indexing import find_obsolete_reports, index_report, remove_from_index
from releases.evidence.later_versions import find_later_items
from releases.evidence.monitoring import is_monitoring_report
from releases.evidence.replacement import SINGLE_UPLOAD, UploadMetadata, replace_earlier_reports
from releases.models import Evidence, Release, ReleaseItem, ReportNameSource
from releases.models.evidence import MAX_REPORT_NAME_LENGTH
from releases.models.inventory import INDEXED_KINDS
from report_formats.port import Parsed


def record_evidence(
    evidence: Evidence, parsed: Parsed, *, by: User, upload: UploadMetadata = SINGLE_UPLOAD
) -> Evidence:
    """Save the evidence in the caller's transaction, which must hold a lock on its subject.

    Evidence without a name gets the name found in the report.
    """
    evidence.outcome = parsed.outcome
    evidence.summary = parsed.summary[:500]
    evidence.facts = dict(parsed.facts)
    if not evidence.name:
        evidence.name, evidence.named_by = (
            parsed.name[:MAX_REPORT_NAME_LENGTH],
            ReportNameSource.REPORT,
        )
    evidence.added_at = timezone.now()  # the classification reads it before the row is saved
    evidence.is_monitoring = is_monitoring_report(evidence)
    evidence.save()
    replaced = [report.pk for report in replace_earlier_reports(evidence, parsed, upload)]
    if evidence.kind in INDEXED_KINDS:
        index_report(evidence, parsed.inventory)
        remove_from_index(list(find_obsolete_reports().filter(pk__in=replaced)))
    signers = [signature["trust"] for signature in evidence.signatures]
    signed: dict[str, Any] = {"signed_by": signers} if signers else {}
    record(
        ReleaseEvent.EVIDENCE_ADDED,
        subject=evidence,
        by=by,
        kind=evidence.kind,
        sha256=evidence.sha256,
        size=evidence.size,
        evidence_outcome=str(evidence.outcome),
        parser=evidence.parser_version,
        summary=evidence.summary,
        replaces=replaced,
        **signed,
    )
    subject = evidence.about
    if isinstance(subject, Release):
        items = find_later_items(subject.artifact_versions.all())
        mark_for_evaluation(
            find_requests_affected_by_evidence(subject) | Q(release__in=items.values("release"))
        )
    elif released := _load_released(list(subject.digests), subject.artifact.project_id):
        mark_for_evaluation(Q(release__in={release for release, _ in released}))
        for version in {version for _, version in released if version}:
            enqueue_version_recheck(version)  # it may be deployed, and the report may fail a gate
    return evidence


@compiled_values
def _load_released(digests: list[str], project_id: int) -> QuerySet[ReleaseItem, Any]:
    """Select the affected releases, each with its version unless that is a later commit."""
    aliases = _get_aliases(digests, project_id)
    versions = aliases.order_by().values("pk").union(_get_later_builds(aliases))
    items = ReleaseItem.objects.filter(artifact_version__in=versions)
    later = find_later_items(aliases).values_list("release", Value(0))
    return items.values_list("release", "artifact_version").order_by().union(later).order_by()


def _get_later_builds(versions: QuerySet[ArtifactVersion]) -> QuerySet[ArtifactVersion, Any]:
    """Select the IDs of the rebuilds, which inherit the versions' failures."""
    pairs = versions.exclude(commit="").filter(
        artifact__versions__commit=F("commit"), artifact__versions__pk__gt=F("pk")
    )
    return pairs.order_by().values("artifact__versions")


def lock_first_label(version: ArtifactVersion) -> None:
    """Lock the first version of the artifact with this digest, to serialize uploads to all of them."""
    _lock_first_label(version.artifact_id, version.digest)


@compiled_values
def _lock_first_label(artifact_id: int, digest: str) -> QuerySet[ArtifactVersion, Any]:
    labels = ArtifactVersion.objects.filter(artifact=artifact_id, digest=digest)
    first = labels.values("artifact").annotate(first=Min("pk")).values("first")
    return (
        ArtifactVersion.objects.select_for_update(no_key=True)
        .filter(pk=Subquery(first[:1]))
        .values_list("pk")
    )


def find_requests_with_version(artifact_version_id: int | None) -> Q:
    """Return a filter for the change requests whose release contains the version."""
    items = ReleaseItem.objects.filter(artifact_version_id=artifact_version_id)
    return Q(release_id__in=items.values("release_id"))


def find_requests_affected_by_evidence(subject: ArtifactVersion | Release) -> Q:
    """Return a filter for the change requests that evidence for this subject affects."""
    if isinstance(subject, Release):
        versions = list(subject.artifact_versions.select_related("artifact"))
        prefetch_same_content(versions)
        same = [subject, *find_same_releases(versions)]
        return Q(release__in=same) | Q(release__in=Release.objects.composed_from(same))
    aliases = _get_aliases(subject.digests, subject.artifact.project_id)
    items = ReleaseItem.objects.filter(artifact_version__in=aliases)
    return Q(release_id__in=items.values("release_id"))


def _get_aliases(digests: Collection[str], project_id: int) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(has_any_digest(digests), artifact__project=project_id)
