"""Decides whether a recipient may see a message, when it is queued and again when it is sent."""

from collections.abc import Iterable

from catalog.models import ProjectUserObjectPermission
from catalog.permissions import Permission, is_administrator
from integrations.notifications.message import EventContext
from integrations.notifications.models import Subscription


class NotificationAudience:
    """The current project access of some subscriptions' owners, loaded in at most one query."""

    def __init__(
        self, subscriptions: Iterable[Subscription], contexts: Iterable[EventContext]
    ) -> None:
        grants = ProjectUserObjectPermission.objects.with_permission(
            Permission.VIEW_PROJECT.codename
        ).filter(
            user__in={row.owner_id for row in subscriptions if row.is_own_mail},
            content_object__slug__in={context.event.project for context in contexts},
        )
        self._access = set(grants.values_list("user_id", "content_object__slug"))

    def may_receive(self, subscription: Subscription, context: EventContext) -> bool:
        """Return whether the message may go to this subscription.

        Mail to a user's own address follows that user's access. Any other destination was chosen by
        someone who manages the subscription's project; ``pausing`` covers their departure.
        """
        if not subscription.is_own_mail:
            return True
        owner, project = subscription.owner, context.event.project
        if is_administrator(owner):
            return True
        if project is None:
            return subscription.only_mine and owner.is_active
        return (owner.pk, project) in self._access
