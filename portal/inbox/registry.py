"""Discover the inbox sections in the ``sections`` package."""

from functools import cache

from common.plugins import load_modules
from portal.inbox import sections
from portal.inbox.section import InboxSection


@cache
def get_inbox_sections() -> tuple[InboxSection, ...]:
    """Return the sections in display order."""
    discovered = [module.SECTION for module in load_modules(sections)]
    return tuple(sorted(discovered, key=lambda section: section.position))
