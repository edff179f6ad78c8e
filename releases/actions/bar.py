"""Quarantine a release or artifact version so that it cannot be deployed."""

from django.db import transaction

from audit.record import record
from catalog.locking import locked
from catalog.models import ArtifactVersion, Bar, BarredKind, Project, User
from catalog.permissions import Permission, PortalPermission, require, require_portal
from catalog.validation import check_reason
from releases.audit_events import ReleaseEvent
from releases.bars import containing
from releases.errors import AlreadyBarred
from releases.marking import mark_for_evaluation
from releases.models import Release


@transaction.atomic(durable=True)
def bar(
    thing: Release | ArtifactVersion, *, reason: str, everywhere: bool = False, by: User
) -> Bar:
    """Quarantine content by digest, whatever name or label it has.

    Open change requests that contain it are blocked. A deployment in progress is stopped and rolled
    back.

    Args:
        everywhere: quarantine it in all projects, not only its own.

    Raises:
        NotPermitted: without ``bar_content`` in its project, or the global ``bar_everywhere``.
        InvalidInput: the reason is missing.
        AlreadyBarred: the content is already quarantined there.
    """
    project = locked(_project_of(thing))
    require(Permission.BAR_CONTENT, by, project)
    if everywhere:
        require_portal(PortalPermission.BAR_EVERYWHERE, by)
    quarantine = Bar(
        kind=BarredKind.RELEASE if isinstance(thing, Release) else BarredKind.VERSION,
        digest=thing.content_digest if isinstance(thing, Release) else thing.digest,
        label=f"release {thing.version}" if isinstance(thing, Release) else str(thing),
        project=project,
        everywhere=everywhere,
        reason=check_reason(
            reason, ask="Enter a reason. It is shown to everyone whose change is blocked."
        ),
        barred_by=by,
    )
    duplicates = Bar.objects.standing().filter(
        digest=quarantine.digest, project=project, everywhere=everywhere
    )
    if existing := duplicates.first():
        raise AlreadyBarred(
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
    mark_for_evaluation(containing(quarantine.digest))
    return quarantine


def _project_of(content: Release | ArtifactVersion) -> Project:
    return content.project if isinstance(content, Release) else content.artifact.project
