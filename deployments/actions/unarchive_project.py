"""Restore an archived project."""

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import InvalidState
from catalog.grants import sync_grants
from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("unarchive_project")
def unarchive_project(project: Project, *, by: User) -> Project:
    """Unarchive the project, and reinstate the environments that archiving retired.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidState: the project is not archived.
        ApprovalRequired: an environment shares a destination with a protected environment.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    if project.archived_at is None:
        raise InvalidState(f"{project} is not archived.")
    retired = project.environments.filter(retired_at=project.archived_at)
    DestinationCheck(project.pk).review(
        summary=f"Unarchive {project.slug}",
        before={"state": "archived"},
        after={"state": "in use"},
        project=project,
        reconsider=lambda overlap: overlap.environment in retired,
        by=by,
    )
    retired.update(retired_at=None)
    project.archived_at = None
    project.save(update_fields=["archived_at"])
    sync_grants(project)
    record(CatalogEvent.PROJECT_UNARCHIVED, subject=project, by=by)
    return project
