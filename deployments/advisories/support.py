"""Which distribution releases have a feed that does not list every vulnerability."""

from datetime import MAXYEAR, UTC, datetime
from typing import Final

from django.utils import timezone

from deployments.advisories.ecosystems import Scope
from deployments.advisories.states import GapCode

# OSV converts only the fixes in Alpine's main repository (vulnfeeds/cmd/converters/alpine in
# google/osv.dev). AlmaLinux's records are its errata.
_FEEDS_OF_FIXES: Final = frozenset({"Alpine", "AlmaLinux"})


def find_limitation(scope: Scope) -> GapCode | None:
    """Return why the lack of an advisory proves nothing for the release, if it does not."""
    if has_ended(scope):
        return GapCode.END_OF_LIFE
    return GapCode.FIXES_ONLY if scope.feed in _FEEDS_OF_FIXES else None


def has_ended(scope: Scope) -> bool:
    """Return whether the scope is a release past its end of life."""
    end = get_end_of_life(scope)
    return end is not None and end <= timezone.now()


def get_end_of_life(scope: Scope) -> datetime | None:
    """Return when free security support ends, or None for a language's packages.

    Each distribution's schedule also covers releases that do not exist yet. It is within two months
    of the dates on https://endoflife.date since Debian 7, Ubuntu 13.04, Alpine 3.0 and AlmaLinux 8.
    """
    if not scope.release:
        return None
    major, minor, *_ = map(int, f"{scope.release}.0".split("."))
    if scope.feed == "Debian":  # including LTS
        return _add_months(2004 + 2 * major, 6)
    if scope.feed == "Ubuntu":
        is_lts = major % 2 == 0 and scope.release.endswith(".04")
        return _add_months(2000 + major, minor - 1 + (60 if is_lts else 9))
    if scope.feed == "Alpine":  # Version 3 began in 2014. A later one is taken to last as long.
        return _add_months(2016 + 15 * (major - 3), 4 + 6 * minor)
    return _add_months(2005 + 3 * major, 5)


def _add_months(year: int, months: int) -> datetime:
    return datetime(min(year + months // 12, MAXYEAR - 1), months % 12 + 1, 1, tzinfo=UTC)
