"""Data types for start blockers and their sources."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from releases.reasons import Reason, Wait

_AUDIT_NAMES: Final[dict[str, str]] = {
    Wait.UNCONFIRMED_RESTORE: "after_a_restore",
    Wait.REGISTRY_UNAVAILABLE: "silent_registry",
    Wait.LOCKED: "lock",
}


@dataclass(frozen=True)
class StartBlocker:
    """One reason why a change request cannot start, and when it ends without anyone's action."""

    reason: Reason
    until: datetime | None = None

    @property
    def name(self) -> str:
        """Its released identifier in the audit log."""
        return _AUDIT_NAMES.get(self.reason.code, self.reason.code)

    @property
    def message(self) -> str:
        return self.reason.text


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
