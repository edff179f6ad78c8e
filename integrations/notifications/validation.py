"""Validate and describe subscriptions."""

from collections.abc import Iterable

from catalog.errors import InvalidInput
from integrations.notifications.channel import Channel
from integrations.notifications.models import MAX_ADDRESS_LENGTH, Frequency, Subscription
from integrations.notifications.registry import get_channels, get_notification_types


def get_channel(name: str) -> Channel:
    """Return the channel with this name.

    Raises:
        InvalidInput: the channel does not exist.
    """
    channel = get_channels().get(name)
    if channel is None:
        raise InvalidInput.for_field(
            "channel", f"Unknown channel. Use one of {', '.join(get_channels())}."
        )
    return channel


def validate_subscription(subscription: Subscription) -> None:
    """Validate a subscription and normalize its events.

    Raises:
        InvalidInput: a field is invalid.
    """
    if len(subscription.address) > MAX_ADDRESS_LENGTH:
        raise InvalidInput.for_field("address", f"Use at most {MAX_ADDRESS_LENGTH} characters.")
    if subscription.pace not in Frequency.values:
        raise InvalidInput.for_field(
            "pace", f"Unknown frequency. Use one of {', '.join(Frequency.values)}."
        )
    channel = get_channel(subscription.channel)
    channel.validate(subscription)
    if subscription.pace != Frequency.IMMEDIATE and not channel.supports_digests:
        raise InvalidInput.for_field(
            "pace", f"{channel.title} does not support digests. Each message is sent immediately."
        )
    subscription.events = normalize_events(subscription.events)
    if not subscription.events and not subscription.only_mine:
        raise InvalidInput.for_field(
            "events", f"Select at least one of {', '.join(get_notification_types())}."
        )
    if subscription.environment and subscription.environment.project_id != subscription.project_id:
        raise InvalidInput.for_field(
            "environment", "Select the project that this environment belongs to."
        )


def normalize_events(events: Iterable[str]) -> list[str]:
    """Return the distinct notification type names in display order.

    Raises:
        InvalidInput: a name is unknown.
    """
    requested = set(events)
    if unknown := sorted(requested - get_notification_types().keys()):
        raise InvalidInput.for_field(
            "events",
            f"Unknown event {unknown[0]!r:.60}. Use one of {', '.join(get_notification_types())}.",
        )
    return [name for name in get_notification_types() if name in requested]


def describe_subscription(subscription: Subscription) -> str:
    """Describe the subscription's events and scope as a phrase without personal data."""
    kinds = ", ".join(subscription.events) or "nothing"
    scope = "in all projects"
    if subscription.project:
        scope = f"in {subscription.project.slug}"
    if subscription.environment:
        scope = f"{scope}/{subscription.environment.name}"
    return f"{kinds} {'(personal)' if subscription.only_mine else scope}"
