"""Finds the groups: every file in ``groups`` is one."""

from functools import cache

from common.plugins import load_modules
from portal.system import groups
from portal.system.part import Group


@cache
def known_groups() -> tuple[Group, ...]:
    """Return them in the order of the page."""
    found = [module.GROUP for module in load_modules(groups)]
    return tuple(sorted(found, key=lambda each: each.position))
