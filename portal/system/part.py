"""What is said of a part."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum


class How(StrEnum):
    """How a part is."""

    GOOD = "good"
    NOTICE = "notice"
    """Working, but an administrator should review it. Does not trigger alerts."""
    BAD = "bad"
    UNKNOWN = "unknown"
    """Nobody could tell."""


@dataclass(frozen=True, kw_only=True)
class Part:
    """One thing that must work.

    Attributes:
        name: as people call it.
        how: how it is.
        sentence: what it does, or its last error in words.
        next_step: what to do about it.
        url: the page where that is done, or where there is more.
    """

    name: str
    how: How
    sentence: str = ""
    next_step: str = ""
    url: str = ""


@dataclass(frozen=True, kw_only=True)
class Group:
    """Parts of one kind.

    Attributes:
        title: the heading.
        position: where it stands.
        parts: looks at them; the same few queries for any number.
        nothing: what is said where there is none.
    """

    title: str
    position: int
    parts: Callable[[], Iterable[Part]]
    nothing: str = ""
