"""Delete deliveries after their retention period."""

from datetime import datetime

from audit.privacy.holds import under_hold
from audit.privacy.models import HoldKind
from audit.privacy.pruning import Pruned
from audit.privacy.retention import RetentionClass
from integrations.notifications.models import Delivery, DeliveryState


def prune_messages(_retention_class: RetentionClass, before: datetime, limit: int) -> Pruned:
    """Delete the oldest deliveries, except queued ones and those under a legal hold."""
    expired = Delivery.objects.filter(created_at__lt=before).exclude(state=DeliveryState.WAITING)
    expired = expired.exclude(subscription__owner__pseudonym__in=under_hold(HoldKind.SUBJECT))
    expired = expired.exclude(
        subject__in=[f"CR-{number}" for number in under_hold(HoldKind.CHANGE_REQUEST)]
    )
    ids = list(expired.order_by("pk").values_list("pk", flat=True)[:limit])
    number, _ = Delivery.objects.filter(pk__in=ids).delete()
    return Pruned(number)
