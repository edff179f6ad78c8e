"""Delete webhook deliveries that are too old for MLflow to retry."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from models_registry.models import WebhookDelivery

DELIVERY_RETENTION = timedelta(days=1)


@transaction.atomic(durable=True)
def purge_webhook_deliveries() -> int:
    """Delete old deliveries and return the count. The timestamp check still rejects their replays."""
    old = WebhookDelivery.objects.filter(received_at__lt=timezone.now() - DELIVERY_RETENTION)
    return old.delete()[0]
