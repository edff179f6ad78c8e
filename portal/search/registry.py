"""Discover the searchable types in the ``sources`` package."""

from functools import cache

from common.plugins import load_modules
from portal.search import sources
from portal.search.source import SearchSource


@cache
def get_sources() -> dict[str, SearchSource]:
    """Return the sources by type, in display order."""
    discovered = sorted((module.SOURCE for module in load_modules(sources)), key=_get_position)
    return {source.type: source for source in discovered}


def _get_position(source: SearchSource) -> int:
    return source.position
