"""Quarantine a release or artifact version so that it cannot be deployed."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_reason
from catalog.models import ArtifactVersion, Bar, Project, QuarantineKind, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    require_global_permission,
    require_permission,
)
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.contents.request_commits import find_requests_with_commits_of
from releases.errors import AlreadyQuarantined
from releases.models import Release
from releases.quarantine.lookup import find_requests_containing_digest


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def add_quarantine(
    thing: Release | ArtifactVersion, *, reason: str, everywhere: bool = False, by: User
) -> Bar:
    """Quarantine content by digest, whatever name or label it has.

    Open change requests that contain it are blocked. A deployment in progress is stopped and rolled
    back.

    Args:
        everywhere: quarantine it in all projects, not only its own.

    Raises:
        NotPermitted: without ``add_quarantine`` in its project, or the global ``bar_everywhere``.
        InvalidInput: the reason is missing.
        AlreadyQuarantined: the content is already quarantined there.
    """
    project = lock_row(_get_project(thing))
    require_permission(Permission.ADD_QUARANTINE, by, project)
    if everywhere:
        require_global_permission(GlobalPermission.QUARANTINE_GLOBALLY, by)
    quarantine = Bar(
        kind=QuarantineKind.RELEASE if isinstance(thing, Release) else QuarantineKind.VERSION,
        digest=thing.content_digest if isinstance(thing, Release) else thing.digest,
        label=f"release {thing.version}" if isinstance(thing, Release) else str(thing),
        project=project,
        everywhere=everywhere,
        reason=check_reason(
            reason,
            required_message="Enter a reason. It is shown to everyone whose change is blocked.",
        ),
        barred_by=by,
    )
    duplicates = Bar.objects.active().filter(
        digest=quarantine.digest, project=project, everywhere=everywhere
    )
    if existing := duplicates.first():
        raise AlreadyQuarantined(
            f"{quarantine.label.capitalize()} is already quarantined: {existing.reason}"
        )
    quarantine.save(force_insert=True)
    record(
        ReleaseEvent.BARRED,
        subject=quarantine,
        by=by,
        private={"reason": quarantine.reason},
        kind=quarantine.kind,
        digest=quarantine.digest,
        everywhere=everywhere,
        where=" in every project" if everywhere else "",
    )
    mark_for_evaluation(
        find_requests_containing_digest(quarantine.digest)
        | find_requests_with_commits_of(quarantine.digest)
    )
    return quarantine


def _get_project(content: Release | ArtifactVersion) -> Project:
    return content.project if isinstance(content, Release) else content.artifact.project
