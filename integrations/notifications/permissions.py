"""Permission checks for subscriptions."""

from catalog.errors import NotPermitted
from catalog.models import Project, User
from catalog.permissions import Permission, is_administrator, require_permission
from integrations.notifications.models import Subscription


def require_can_add_destination(project: Project | None, by: User) -> None:
    """Check that the user can send a project's notifications to other destinations.

    Raises:
        NotPermitted: the user lacks ``manage_project``, or is not an administrator and no project
            is given.
    """
    if project is not None:
        require_permission(Permission.MANAGE_PROJECT, by, project)
    elif not is_administrator(by):
        raise NotPermitted(
            "Only administrators can send notifications for all projects to other destinations. "
            "Select a project that you manage, or use your own email address."
        )


def require_can_manage_subscription(subscription: Subscription, by: User) -> None:
    """Check that the user owns the subscription or manages its project.

    Raises:
        NotPermitted: the user does neither, or it is another user's personal subscription.
    """
    if subscription.owner_id == by.pk:
        return
    if subscription.only_mine:
        raise NotPermitted("You cannot change another user's personal notifications.")
    require_can_add_destination(subscription.project, by)
