"""The row of a subscription that an action works on."""

from catalog.errors import NotFound, WrongMoment
from catalog.models import User
from integrations.notifications.models import Subscription
from integrations.notifications.permissions import require_hold_on


def lock_subscription(pk: int, *, by: User) -> Subscription:
    """Return it, locked, if the caller may decide about it.

    Raises:
        NotFound: there is none that the caller may see.
        NotPermitted: it is somebody else's.
        WrongMoment: it has ended.
    """
    visible = Subscription.objects.visible_to(by).filter(pk=pk)
    locked = Subscription.objects.select_for_update(of=("self",), no_key=True)
    found = locked.select_related("owner", "project", "environment").filter(pk__in=visible).first()
    if found is None:
        raise NotFound("There is no such subscription that you may see.")
    require_hold_on(found, by)
    if found.ended_at:
        raise WrongMoment(f"It has ended. {found.ended_because}")
    return found
