"""Check results and query helpers."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any, LiteralString

from django.db import connection


@dataclass(frozen=True)
class DoctorResult:
    """The result and message of one check."""

    name: str
    ok: bool
    sentence: str

    def as_dict(self) -> dict[str, Any]:
        """Return a JSON-serializable dictionary."""
        return asdict(self)


def build_result(name: str, problems: Sequence[str], *, success_message: str) -> DoctorResult:
    """Build a result that passes if there are no problems and lists them otherwise."""
    return DoctorResult(name, not problems, " ".join(problems) if problems else success_message)


def fetch_rows(
    query: LiteralString, *parameters: str | int | list[str] | list[int]
) -> list[tuple[Any, ...]]:
    with connection.cursor() as cursor:
        cursor.execute(query, parameters or None)
        result: list[tuple[Any, ...]] = cursor.fetchall()
    return result


def fetch_value(query: LiteralString, *parameters: str | int | list[str] | list[int]) -> Any:
    """Run a query and return its single value."""
    return fetch_rows(query, *parameters)[0][0]
