"""Erase a user's email addresses and delivery history."""

from django.utils import timezone

from audit.privacy.erasers import ErasureResult
from catalog.models import User
from integrations.notifications.models import Delivery, Subscription


def erase(person: User) -> ErasureResult:
    """End the user's email subscriptions. Project integrations continue under the pseudonym."""
    subscriptions = Subscription.objects.filter(owner=person, channel="email")
    deliveries, _ = Delivery.objects.filter(subscription__in=subscriptions).delete()
    ended = subscriptions.active().update(
        ended_at=timezone.now(), ended_because="The user's personal data was erased."
    )
    subscriptions.update(address="", trouble="")
    return ErasureResult({"messages": deliveries, "subscriptions": ended})
