"""Format-independent representation of VEX statements."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

from report_formats.port import Facts

SUPPRESSING_STATUSES: Final = frozenset({"not_affected", "fixed"})
"""Statuses that suppress a vulnerability. `affected` and `under_investigation` do not."""


def get_statement_time(statement: Facts) -> datetime | None:
    """Return a stored statement's timestamp, or None if it has none. UTC is the default time zone."""
    try:
        instant = datetime.fromisoformat(str(statement.get("said_at", "")).strip().upper())
    except ValueError:
        return None
    return instant if instant.tzinfo else instant.replace(tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class VexStatement:
    """A statement on whether a vulnerability affects a product.

    Attributes:
        product: package URL or digest of the product; empty if only a component is specified.
        component: package URL of the vulnerable component.
        justification: why the product is not affected. Without one, `not_affected` suppresses
            nothing.
        said_at: the statement's timestamp in RFC 3339 format.
    """

    vulnerability: str
    status: str
    aliases: tuple[str, ...] = ()
    product: str = ""
    component: str = ""
    justification: str = ""
    said_at: str = ""


@dataclass(frozen=True, slots=True)
class VexDocument:
    """A set of VEX statements by one author."""

    statements: tuple[VexStatement, ...]
    author: str = ""
    issued_at: str = ""
