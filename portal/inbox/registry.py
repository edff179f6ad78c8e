"""Discover the inbox sections in the ``sections`` package."""

from functools import cache

from common.plugins import load_modules
from portal.inbox import sections
from portal.inbox.section import Section


@cache
def known_sections() -> tuple[Section, ...]:
    """Return the sections in display order."""
    discovered = [module.SECTION for module in load_modules(sections)]
    return tuple(sorted(discovered, key=lambda section: section.position))
