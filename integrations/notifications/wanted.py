"""Validate and describe subscriptions."""

from collections.abc import Iterable

from catalog.errors import InvalidInput
from integrations.notifications.channel import Channel
from integrations.notifications.models import LONGEST_ADDRESS, Pace, Subscription
from integrations.notifications.registry import known_channels, known_kinds


def channel_named(name: str) -> Channel:
    """Return the channel with this name.

    Raises:
        InvalidInput: the channel does not exist.
    """
    channel = known_channels().get(name)
    if channel is None:
        raise InvalidInput.of(
            "channel", f"Unknown channel. Use one of {', '.join(known_channels())}."
        )
    return channel


def check(subscription: Subscription) -> None:
    """Validate a subscription and normalize its events.

    Raises:
        InvalidInput: a field is invalid.
    """
    if len(subscription.address) > LONGEST_ADDRESS:
        raise InvalidInput.of("address", f"Use at most {LONGEST_ADDRESS} characters.")
    if subscription.pace not in Pace.values:
        raise InvalidInput.of("pace", f"Unknown frequency. Use one of {', '.join(Pace.values)}.")
    channel = channel_named(subscription.channel)
    channel.check(subscription)
    if subscription.pace != Pace.AT_ONCE and not channel.joins:
        raise InvalidInput.of(
            "pace", f"{channel.title} does not support digests. Each message is sent immediately."
        )
    subscription.events = known(subscription.events)
    if not subscription.events and not subscription.only_mine:
        raise InvalidInput.of("events", f"Select at least one of {', '.join(known_kinds())}.")
    if subscription.environment and subscription.environment.project_id != subscription.project_id:
        raise InvalidInput.of("environment", "Select the project that this environment belongs to.")


def known(events: Iterable[str]) -> list[str]:
    """Return the distinct notification type names in display order.

    Raises:
        InvalidInput: a name is unknown.
    """
    requested = set(events)
    if unknown := sorted(requested - known_kinds().keys()):
        raise InvalidInput.of(
            "events",
            f"Unknown event {unknown[0]!r:.60}. Use one of {', '.join(known_kinds())}.",
        )
    return [name for name in known_kinds() if name in requested]


def in_words(subscription: Subscription) -> str:
    """Describe the subscription's events and scope as a phrase without personal data."""
    kinds = ", ".join(subscription.events) or "nothing"
    scope = "in all projects"
    if subscription.project:
        scope = f"in {subscription.project.slug}"
    if subscription.environment:
        scope = f"{scope}/{subscription.environment.name}"
    return f"{kinds} {'(personal)' if subscription.only_mine else scope}"
