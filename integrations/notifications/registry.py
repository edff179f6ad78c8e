"""Finds the kinds of messages and the channels: every file in their folders, and every ticket system."""

from collections.abc import Mapping
from functools import cache

from common.plugins import load_modules, load_subpackage_modules
from integrations.notifications import channels, kinds
from integrations.notifications.channel import Channel
from integrations.notifications.kind import Kind
from integrations.tickets import systems


@cache
def known_kinds() -> Mapping[str, Kind]:
    """Return them by name, in the order of lists."""
    found: list[Kind] = [module.KIND for module in load_modules(kinds)]
    return {each.name: each for each in sorted(found, key=lambda each: each.position)}


@cache
def known_channels() -> Mapping[str, Channel]:
    """Return them by name, in the order of lists."""
    modules = load_modules(channels) + load_subpackage_modules(systems, "channel")
    found: list[Channel] = [module.CHANNEL for module in modules]
    return {each.name: each for each in sorted(found, key=lambda each: each.position)}


@cache
def kinds_of_events() -> Mapping[str, tuple[Kind, ...]]:
    """Return, for each event of the log, which messages may tell of it."""
    events = {str(event) for kind in known_kinds().values() for event in kind.events}
    return {
        event: tuple(kind for kind in known_kinds().values() if event in kind.events)
        for event in events
    }


def usual_kinds() -> list[str]:
    """Return what people are told unless they choose otherwise."""
    return [name for name, kind in known_kinds().items() if kind.is_usual]
