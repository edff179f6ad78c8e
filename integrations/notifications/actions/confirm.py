"""Resume a subscription that was paused because the user who added it lost access."""

from django.db import transaction

from audit.record import record
from catalog.errors import WrongMoment
from catalog.models import User
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.ending import place_of
from integrations.notifications.locking import lock_subscription
from integrations.notifications.models import Subscription
from integrations.notifications.permissions import require_to_tell


@transaction.atomic(durable=True)
def confirm_subscription(pk: int, *, by: User) -> Subscription:
    """Take responsibility for the destination. Messages queued during the pause are sent.

    Raises:
        NotFound: there is no such subscription that ``by`` can see.
        NotPermitted: ``by`` does not manage its project.
        InvalidState: it has ended, or is not paused.
    """
    subscription = lock_subscription(pk, by=by)
    require_to_tell(subscription.project, by)
    if subscription.paused_at is None:
        raise WrongMoment(f"Subscription {pk} is not paused, so it needs no confirmation.")
    subscription.paused_at, subscription.destination_set_by = None, by
    subscription.save(update_fields=["paused_at", "destination_set_by"])
    record(
        NotificationEvent.CONFIRMED,
        subject=subscription,
        by=by,
        private={"place": place_of(subscription)},
    )
    return subscription
