"""Finds the sections: every file in ``sections`` is one."""

from functools import cache

from common.plugins import load_modules
from portal.inbox import sections
from portal.inbox.section import Section


@cache
def known_sections() -> tuple[Section, ...]:
    """Return them in the order of the page."""
    found = [module.SECTION for module in load_modules(sections)]
    return tuple(sorted(found, key=lambda each: each.position))
