"""Finds the forges: every module in ``known`` is one."""

from collections.abc import Mapping
from functools import cache
from urllib.parse import urlsplit

from common.plugins import load_modules
from integrations.forges import known
from integrations.forges.forge import Forge


@cache
def known_forges() -> Mapping[str, Forge]:
    """Return them by name."""
    found = [module.FORGE for module in load_modules(known)]
    return {each.name: each for each in sorted(found, key=lambda each: each.name)}


def forge_at(address: str) -> str:
    """Return the name of the forge that a host's name tells; empty if it tells none."""
    host = urlsplit(address).hostname or ""
    fitting = (
        name for name, forge in known_forges().items() if any(h in host for h in forge.hosts)
    )
    return next(fitting, "")
