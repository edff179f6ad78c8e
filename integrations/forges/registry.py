"""Discover the Git provider adapters."""

from collections.abc import Mapping
from functools import cache
from urllib.parse import urlsplit

from common.plugins import load_modules
from integrations.forges import known
from integrations.forges.forge import Forge


@cache
def known_forges() -> Mapping[str, Forge]:
    """Return the Git provider adapters by name."""
    adapters = [module.FORGE for module in load_modules(known)]
    return {adapter.name: adapter for adapter in sorted(adapters, key=lambda adapter: adapter.name)}


def forge_at(url: str) -> str:
    """Return the name of the provider that the URL's host suggests, or an empty string."""
    host = urlsplit(url).hostname or ""
    matches = (
        name
        for name, provider in known_forges().items()
        if any(fragment in host for fragment in provider.hosts)
    )
    return next(matches, "")
