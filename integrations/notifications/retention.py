"""Deliveries go when their time is over."""

from datetime import datetime

from audit.privacy.holds import under_hold
from audit.privacy.models import HoldKind
from audit.privacy.pruning import Pruned
from audit.privacy.retention import RetentionClass
from integrations.notifications.models import Delivery, DeliveryState


def prune_messages(_kept: RetentionClass, before: datetime, most: int) -> Pruned:
    """Remove the oldest; what waits to be sent stays, and so does what a hold is on."""
    old = Delivery.objects.filter(created_at__lt=before).exclude(state=DeliveryState.WAITING)
    old = old.exclude(subscription__owner__pseudonym__in=under_hold(HoldKind.SUBJECT))
    old = old.exclude(
        subject__in=[f"CR-{number}" for number in under_hold(HoldKind.CHANGE_REQUEST)]
    )
    chosen = list(old.order_by("pk").values_list("pk", flat=True)[:most])
    number, _ = Delivery.objects.filter(pk__in=chosen).delete()
    return Pruned(number)
