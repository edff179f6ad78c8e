"""Save evidence, record its audit event and re-evaluate the change requests that depend on it."""

from typing import Any

from django.db.models import Q, QuerySet

from audit.record import record
from catalog.models import ArtifactVersion, User
from releases.audit_events import ReleaseEvent
from releases.marking import mark_for_evaluation
from releases.models import Evidence, NamedBy, Release, ReleaseItem
from releases.models.evidence import LONGEST_NAME
from releases.parsers.port import Parsed
from releases.queue import nudge_judging
from releases.replacing import SINGLE_UPLOAD, Upload, replace_earlier


def enter_evidence(
    evidence: Evidence, parsed: Parsed, *, by: User, upload: Upload = SINGLE_UPLOAD
) -> Evidence:
    """Save the evidence in the caller's transaction, which must hold a lock on its subject.

    Evidence without a name gets the name found in the report.
    """
    evidence.outcome = parsed.outcome
    evidence.summary = parsed.summary[:500]
    evidence.facts = dict(parsed.facts)
    if not evidence.name:
        evidence.name, evidence.named_by = parsed.name[:LONGEST_NAME], NamedBy.REPORT
    evidence.save(force_insert=True)
    replaced = [report.pk for report in replace_earlier(evidence, parsed, upload)]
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
    mark_for_evaluation(concerned(evidence.about))
    if isinstance(evidence.about, ArtifactVersion):
        released = ReleaseItem.objects.filter(artifact_version__in=labels_of(evidence.about))
        for version in set(released.values_list("artifact_version", flat=True)):
            nudge_judging(version)  # it may be deployed, and the new report may fail a gate
    return evidence


def labels_of(version: ArtifactVersion) -> QuerySet[ArtifactVersion]:
    """Return the versions of the artifact that have this digest; they share their reports."""
    return ArtifactVersion.objects.filter(artifact=version.artifact_id, digest=version.digest)


def with_version(artifact_version_id: int | None) -> Q:
    """Return a filter for the change requests whose release contains the version."""
    items = ReleaseItem.objects.filter(artifact_version_id=artifact_version_id)
    return Q(release_id__in=items.values("release_id"))


def concerned(subject: ArtifactVersion | Release) -> Q:
    """Return a filter for the change requests that evidence for this subject affects."""
    if isinstance(subject, Release):
        return Q(release=subject)
    items = ReleaseItem.objects.filter(artifact_version__in=labels_of(subject))
    return Q(release_id__in=items.values("release_id"))
