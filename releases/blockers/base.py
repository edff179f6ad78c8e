"""Data types for start blockers and their sources."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any


@dataclass(frozen=True, kw_only=True)
class StartBlocker:
    """One reason why a change request cannot start.

    Attributes:
        name: the blocker's identifier in the audit log.
        message: the reason and how it ends.
        until: when it ends automatically; None if a user must end it.
    """

    name: str
    message: str
    until: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class BlockerSource:
    """A source of blockers: a query, and a function that builds blockers from its rows.

    Attributes:
        sql: SQL that returns one column, with a row per match. It may use ``%(at)s`` and the
            change request parameters set by ``find_start_blockers``.
        build_blockers: called with the matches, if there are any; it may run more queries.
        settings: Django settings that the query uses, such as ``%(MODELS_BELIEVED_SECONDS)s``.
    """

    sql: str
    build_blockers: Callable[[Sequence[Any]], Iterable[StartBlocker]]
    settings: tuple[str, ...] = ()
