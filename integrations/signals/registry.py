"""Finds the kinds of source: every file in ``sources`` is one."""

from functools import cache

from common.plugins import load_modules
from integrations.signals import sources
from integrations.signals.source import Source


@cache
def known_sources() -> dict[str, Source]:
    """Return them by name."""
    found = [module.SOURCE for module in load_modules(sources) if hasattr(module, "SOURCE")]
    return {each.name: each for each in sorted(found, key=lambda each: each.name)}


def choices() -> list[tuple[str, str]]:
    """Return their names and titles."""
    return [(each.name, each.title) for each in known_sources().values()]
