"""Update a subscription's events or destination."""

from typing import Any, Final

from django.db import transaction

from audit.record import record
from catalog.errors import InvalidInput
from catalog.models import User
from catalog.secrets.binding import bind_secret
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.ending import place_of
from integrations.notifications.locking import lock_subscription
from integrations.notifications.models import Subscription
from integrations.notifications.permissions import require_to_tell
from integrations.notifications.wanted import channel_named, check, in_words

CHANGEABLE: Final = ("events", "pace", "address", "secret", "options", "environment")


@transaction.atomic(durable=True)
def change_subscription(pk: int, changes: dict[str, Any], *, by: User) -> Subscription:
    """Update the given fields. Queued messages go to the new destination.

    Raises:
        NotFound: the subscription does not exist or is not visible to ``by``.
        NotPermitted: ``by`` cannot manage the subscription.
        InvalidInput: a field is invalid or cannot be changed.
        InvalidState: the subscription has ended.
    """
    subscription = lock_subscription(pk, by=by)
    if unknown := changes.keys() - set(CHANGEABLE):
        raise InvalidInput.of(
            min(unknown),
            f"Only {', '.join(CHANGEABLE)} can be changed. Create a new subscription instead.",
        )
    if subscription.only_mine and changes.keys() - {"events", "pace"}:
        raise InvalidInput.of(
            "address", "Personal notifications always go to your account's email address."
        )
    if changes.get("address") or not subscription.is_own_mail:
        require_to_tell(subscription.project, by)
    destination = (subscription.address, subscription.secret)
    for name, value in changes.items():
        setattr(subscription, name, value)
    check(subscription)
    if (subscription.address, subscription.secret) != destination:
        ref = channel_named(subscription.channel).secret_ref(subscription)
        bind_secret(ref, field="secret", by=by)
        subscription.destination_set_by = by
    subscription.not_before = None  # the change may fix the failure, so retry now
    subscription.save(update_fields=[*changes, "not_before", "destination_set_by"])
    record(
        NotificationEvent.CHANGED,
        subject=subscription,
        by=by,
        private={"place": place_of(subscription)},
        what=in_words(subscription),
        changed=sorted(changes),
    )
    return subscription
