"""Send a message once more, under the id that it had."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import NotFound, WrongMoment
from catalog.models import User
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.ending import place_of
from integrations.notifications.locking import lock_subscription
from integrations.notifications.models import Delivery, DeliveryState
from integrations.notifications.pausing import require_not_paused


@transaction.atomic(durable=True)
def send_again(pk: int, *, by: User) -> Delivery:
    """Let it leave at once, whatever became of it before. A receiver knows by its id that it has it already.

    Raises:
        NotFound: there is none that ``by`` may see.
        NotPermitted: ``by`` may not decide that.
        WrongMoment: the subscription has ended or is paused.
    """
    found = Delivery.objects.filter(pk=pk).values_list("subscription", flat=True).first()
    if found is None:
        raise NotFound("There is no such delivery that you may see.")
    subscription = lock_subscription(found, by=by)
    require_not_paused(subscription)
    delivery = Delivery.objects.select_for_update().get(pk=pk)
    if delivery.state == DeliveryState.WAITING and delivery.tries == 0:
        raise WrongMoment("It waits to be sent for the first time.")
    delivery.state, delivery.due_at = DeliveryState.WAITING, timezone.now()
    delivery.done_at, delivery.tries = None, 0
    delivery.together = delivery.message_id  # by itself, also if it was part of a list
    delivery.save()
    subscription.not_before = None
    subscription.save(update_fields=["not_before"])
    record(
        NotificationEvent.SENT_AGAIN,
        subject=subscription,
        by=by,
        private={"place": place_of(subscription)},
        count="one message",
        message=delivery.message_id,
    )
    return delivery
