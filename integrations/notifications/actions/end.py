"""Tell a receiver nothing any more."""

from django.db import transaction

from catalog.errors import InvalidInput
from catalog.models import User
from integrations.notifications.ending import end
from integrations.notifications.locking import lock_subscription
from integrations.notifications.models import Subscription


@transaction.atomic(durable=True)
def end_subscription(pk: int, *, by: User) -> Subscription:
    """End it; what waits to be sent there is dropped.

    Raises:
        NotFound: there is none that ``by`` may see.
        NotPermitted: ``by`` may not decide that.
        InvalidInput: it is a person's own, which can be empty but not ended.
        WrongMoment: it has ended already.
    """
    subscription = lock_subscription(pk, by=by)
    if subscription.only_mine:
        raise InvalidInput("Choose no events instead: an emergency reaches you all the same.")
    end(subscription, why="Somebody ended it.", by=by)
    return subscription
