"""What a statement about a known flaw comes down to, in whichever format it was written."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

from releases.parsers.port import Facts

EXCUSING: Final = frozenset({"not_affected", "fixed"})
"""Statuses after which a flaw counts no more; `affected` and `under_investigation` do not excuse."""


def stated_at(statement: Facts) -> datetime | None:
    """Return when a stored statement was made; None if it does not say. No offset means UTC."""
    try:
        instant = datetime.fromisoformat(str(statement.get("said_at", "")).strip().upper())
    except ValueError:
        return None
    return instant if instant.tzinfo else instant.replace(tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class Excuse:
    """One statement: whether a flaw matters in a product.

    Attributes:
        product: package URL or digest of the whole that it is about; empty where only the part is named.
        component: package URL of the part in which the flaw is.
        justification: why it does not matter; a `not_affected` without one excuses nothing.
        said_at: RFC 3339.
    """

    vulnerability: str
    status: str
    aliases: tuple[str, ...] = ()
    product: str = ""
    component: str = ""
    justification: str = ""
    said_at: str = ""


@dataclass(frozen=True, slots=True)
class Document:
    """Statements of one author."""

    excuses: tuple[Excuse, ...]
    author: str = ""
    issued_at: str = ""
