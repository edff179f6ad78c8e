"""Changes to release branches that wait for a second person."""

from catalog.models import ConfigChange
from catalog.protection.arguments import decode


def find_pending_branch_changes(project_id: int) -> dict[int, ConfigChange]:
    """Return the newest pending change of each of the project's repositories, by repository ID."""
    changes = ConfigChange.objects.pending().filter(
        action="set_release_branches", project=project_id
    )
    return {decode(change.arguments)[0][0]: change for change in changes.order_by("pk")}
