"""Discover the alert source types in ``sources``."""

from functools import cache

from common.plugins import load_modules
from integrations.signals import sources
from integrations.signals.source import Source


@cache
def known_sources() -> dict[str, Source]:
    """Return the source types by name."""
    source_types = [module.SOURCE for module in load_modules(sources) if hasattr(module, "SOURCE")]
    return {
        source_type.name: source_type
        for source_type in sorted(source_types, key=lambda source_type: source_type.name)
    }


def choices() -> list[tuple[str, str]]:
    """Return the (name, title) pairs of the source types."""
    return [(source_type.name, source_type.title) for source_type in known_sources().values()]
