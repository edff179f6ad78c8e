"""Discover notification types and channels, including ticket systems."""

from collections.abc import Mapping
from functools import cache

from common.plugins import load_modules, load_subpackage_modules
from integrations.notifications import channels, kinds
from integrations.notifications.channel import Channel
from integrations.notifications.kind import Kind
from integrations.tickets import systems


@cache
def known_kinds() -> Mapping[str, Kind]:
    """Return the notification types by name, in display order."""
    types: list[Kind] = [module.KIND for module in load_modules(kinds)]
    return {kind.name: kind for kind in sorted(types, key=lambda kind: kind.position)}


@cache
def known_channels() -> Mapping[str, Channel]:
    """Return the channels by name, in display order."""
    modules = load_modules(channels) + load_subpackage_modules(systems, "channel")
    discovered: list[Channel] = [module.CHANNEL for module in modules]
    return {
        channel.name: channel
        for channel in sorted(discovered, key=lambda channel: channel.position)
    }


@cache
def kinds_of_events() -> Mapping[str, tuple[Kind, ...]]:
    """Return the notification types that each audit event type can trigger."""
    events = {str(event) for kind in known_kinds().values() for event in kind.events}
    return {
        event: tuple(kind for kind in known_kinds().values() if event in kind.events)
        for event in events
    }


def usual_kinds() -> list[str]:
    """Return the names of the notification types that are enabled by default."""
    return [name for name, kind in known_kinds().items() if kind.is_usual]
