"""Discover the status page sections in the ``groups`` package."""

from functools import cache

from common.plugins import load_modules
from portal.system import groups
from portal.system.component import ComponentGroup


@cache
def get_component_groups() -> tuple[ComponentGroup, ...]:
    """Return the groups in display order."""
    discovered = [module.GROUP for module in load_modules(groups)]
    return tuple(sorted(discovered, key=lambda group: group.position))
