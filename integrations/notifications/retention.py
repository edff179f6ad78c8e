"""Delete deliveries after their retention period."""

from datetime import datetime

from audit.privacy.holds import get_held_identifiers
from audit.privacy.models import HoldKind
from audit.privacy.pruning import PruneResult
from audit.privacy.retention import RetentionClass
from integrations.notifications.models import Delivery, DeliveryState


def prune_messages(_retention_class: RetentionClass, before: datetime, limit: int) -> PruneResult:
    """Delete the oldest deliveries, except queued ones and those under a legal hold."""
    expired = Delivery.objects.filter(created_at__lt=before).exclude(state=DeliveryState.WAITING)
    expired = expired.exclude(
        subscription__owner__pseudonym__in=get_held_identifiers(HoldKind.SUBJECT)
    )
    expired = expired.exclude(
        subject__in=[f"CR-{number}" for number in get_held_identifiers(HoldKind.CHANGE_REQUEST)]
    )
    ids = list(expired.order_by("pk").values_list("pk", flat=True)[:limit])
    number, _ = Delivery.objects.filter(pk__in=ids).delete()
    return PruneResult(number)
