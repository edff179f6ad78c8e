"""Check results and query helpers."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any, LiteralString

from django.db import connection


@dataclass(frozen=True)
class Finding:
    """The result and message of one check."""

    name: str
    ok: bool
    sentence: str

    def as_dict(self) -> dict[str, Any]:
        """Return a JSON-serializable dictionary."""
        return asdict(self)


def judge(name: str, problems: Sequence[str], *, good: str) -> Finding:
    """Build a result that passes if there are no problems and lists them otherwise."""
    return Finding(name, not problems, " ".join(problems) if problems else good)


def rows(
    query: LiteralString, *parameters: str | int | list[str] | list[int]
) -> list[tuple[Any, ...]]:
    """Run a query and return all rows."""
    with connection.cursor() as cursor:
        cursor.execute(query, parameters or None)
        result: list[tuple[Any, ...]] = cursor.fetchall()
    return result


def value(query: LiteralString, *parameters: str | int | list[str] | list[int]) -> Any:
    """Run a query and return its single value."""
    return rows(query, *parameters)[0][0]
