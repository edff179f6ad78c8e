"""What people decided earlier about the content that a change requests."""

from collections.abc import Mapping, Sequence
from typing import Any

from django.db.models import Q

from catalog.models import Bar
from releases.contents.version_changes import VersionChange
from releases.models import ApprovalDecision, ChangeKind, ChangeRequest, ReleaseItem
from releases.states import ChangeRequestState


def find_approved_artifacts(environment_id: int, steps: Sequence[VersionChange]) -> set[int]:
    """Return the artifacts whose requested content was approved and deployed there before; one query.

    Approvals of a rollback or of an unchanged item do not count, because authors can give those.
    """
    item = "release__artifact_versions"
    rows = ChangeRequest.objects.filter(
        environment=environment_id,
        deployed_at__isnull=False,
        kind__in=(ChangeKind.PROMOTION, ChangeKind.EMERGENCY),
        approvals__decision=ApprovalDecision.APPROVED,
        approvals__voided_at=None,
        **{f"{item}__digest__in": [step.to.digest for step in steps]},
    ).values_list(f"{item}__artifact", f"{item}__digest", f"{item}__uri", "running", "not_applied")
    requested = {(step.to.artifact_id, step.to.digest, step.to.uri) for step in steps}
    return {
        artifact_id
        for artifact_id, digest, uri, running, not_applied in rows
        if (artifact_id, digest, uri) in requested
        and artifact_id not in not_applied
        and not _was_running(digest, running)
    }


def find_disputed_artifacts(environment_id: int, steps: Sequence[VersionChange]) -> set[int]:
    """Return the artifacts whose requested content was ever quarantined, or was rejected there."""
    if not steps:
        return set()
    versions = [step.to for step in steps]
    project_id = versions[0].artifact.project_id
    quarantined = Bar.objects.filter(Q(project=project_id) | Q(everywhere=True)).values("digest")
    items = ReleaseItem.objects.filter(
        Q(artifact_version__digest__in=quarantined) | Q(release__content_digest__in=quarantined),
        release__project=project_id,
        artifact_version__digest__in=[version.digest for version in versions],
    )
    digests = set(items.values_list("artifact_version__digest", flat=True))
    column = "release__artifact_versions__digest"
    rejections = ChangeRequest.objects.filter(
        environment=environment_id,
        state=ChangeRequestState.REJECTED,
        **{f"{column}__in": [version.digest for version in versions]},
    ).values_list(column, "running")
    digests.update(digest for digest, running in rejections if not _was_running(digest, running))
    return {version.artifact_id for version in versions if version.digest in digests}


def find_repeated_report_only(steps: Sequence[VersionChange]) -> list[ChangeRequest]:
    """Return the report-only requests that a change repeats; none if it changes any content."""
    if any(step.changes_content for step in steps):
        return []
    numbers = {deployed.number for step in steps for deployed in step.present}
    return list(ChangeRequest.objects.filter(pk__in=numbers, report_only=True))


def _was_running(digest: str, running: Sequence[Mapping[str, Any]] | None) -> bool:
    return any(entry["digest"] == digest and entry["is_certain"] for entry in running or ())
