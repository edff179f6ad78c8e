"""Discover the Git provider adapters."""

from collections.abc import Mapping
from functools import cache
from urllib.parse import urlsplit

from common.plugins import load_modules
from integrations.git_providers import providers
from integrations.git_providers.base import GitProvider


@cache
def get_git_providers() -> Mapping[str, GitProvider]:
    """Return the Git provider adapters by name."""
    adapters = [module.FORGE for module in load_modules(providers)]
    return {adapter.name: adapter for adapter in sorted(adapters, key=lambda adapter: adapter.name)}


def detect_git_provider(url: str) -> str:
    """Return the name of the provider that the URL's host suggests, or an empty string."""
    host = urlsplit(url).hostname or ""
    matches = (
        name
        for name, provider in get_git_providers().items()
        if any(fragment in host for fragment in provider.hosts)
    )
    return next(matches, "")
