"""Resume a subscription that was paused because the user who added it lost access."""

from django.db import transaction

from audit.recording.record import record
from catalog.errors import InvalidState
from catalog.models import User
from common.governance import Safeguard, governed
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.lifecycle import describe_destination
from integrations.notifications.locking import lock_subscription
from integrations.notifications.models import Subscription
from integrations.notifications.permissions import require_can_add_destination


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def confirm_subscription(pk: int, *, by: User) -> Subscription:
    """Take responsibility for the destination. Messages queued during the pause are sent.

    Raises:
        NotFound: there is no such subscription that ``by`` can see.
        NotPermitted: ``by`` does not manage its project.
        InvalidState: it has ended, or is not paused.
    """
    subscription = lock_subscription(pk, by=by)
    require_can_add_destination(subscription.project, by)
    if subscription.paused_at is None:
        raise InvalidState(f"Subscription {pk} is not paused, so it cannot be resumed.")
    subscription.paused_at, subscription.destination_set_by = None, by
    subscription.save(update_fields=["paused_at", "destination_set_by"])
    record(
        NotificationEvent.CONFIRMED,
        subject=subscription,
        by=by,
        private={"place": describe_destination(subscription)},
    )
    return subscription
