"""Save a user's personal notification preferences."""

from collections.abc import Sequence

from django.db import transaction

from audit.record import record
from catalog.errors import NotPermitted
from catalog.locking import locked
from catalog.models import User
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.ending import place_of
from integrations.notifications.log_reader import personal_subscription
from integrations.notifications.models import Subscription
from integrations.notifications.wanted import check, in_words


@transaction.atomic(durable=True)
def choose(*, events: Sequence[str], pace: str, by: User) -> Subscription:
    """Save the preferences. Mandatory notifications are sent regardless.

    Raises:
        NotPermitted: ``by`` is a service account.
        InvalidInput: a field is invalid.
    """
    if not by.is_person:
        raise NotPermitted(
            "Service accounts cannot receive personal notifications. Use a webhook instead."
        )
    user = locked(by)
    existing = Subscription.objects.standing().filter(owner=user, only_mine=True, channel="email")
    subscription = existing.first() or personal_subscription(user)
    subscription.events, subscription.pace = list(events), pace
    check(subscription)
    subscription.save()
    record(
        NotificationEvent.CHANGED,
        subject=subscription,
        by=by,
        private={"place": place_of(subscription)},
        what=in_words(subscription),
        changed=["events", "pace"],
    )
    return subscription
