"""Lock a subscription for an action."""

from catalog.errors import InvalidState, NotFound
from catalog.models import User
from integrations.notifications.models import Subscription
from integrations.notifications.permissions import require_can_manage_subscription


def lock_subscription(pk: int, *, by: User) -> Subscription:
    """Lock and return an active subscription that the user can manage.

    Raises:
        NotFound: the subscription does not exist or is not visible to the user.
        NotPermitted: the user cannot manage it.
        InvalidState: the subscription has ended.
    """
    visible = Subscription.objects.visible_to(by).filter(pk=pk)
    locked = Subscription.objects.select_for_update(of=("self",), no_key=True)
    subscription = (
        locked.select_related("owner", "project", "environment").filter(pk__in=visible).first()
    )
    if subscription is None:
        raise NotFound("The subscription does not exist, or you do not have permission to view it.")
    require_can_manage_subscription(subscription, by)
    if subscription.ended_at:
        raise InvalidState(f"The subscription has ended. {subscription.ended_because}")
    return subscription
