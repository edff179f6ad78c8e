"""What a change report covers, and the connection that it is read from."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from django.db import connection

from assurance.controls.scope import ControlScope

type Fetch = Callable[[str, Mapping[str, Any]], Sequence[Sequence[Any]]]
"""Runs a query. An evidence pack passes one that reads from its snapshot."""


@dataclass(frozen=True, kw_only=True)
class ReportScope(ControlScope):
    """With ``numbers``, the report has only those requests.

    ``artifact`` then adds the outside changes to it, and the gaps of the requests' environments.
    """

    numbers: tuple[int, ...] | None = None
    artifact: int | None = None

    @property
    def parameters(self) -> dict[str, Any]:
        numbers = None if self.numbers is None else list(self.numbers)
        return {**super().parameters, "numbers": numbers, "artifact": self.artifact}


def fetch_all(sql: str, parameters: Mapping[str, Any]) -> list[Sequence[Any]]:
    """Run a query on the default connection."""
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)
        return list(cursor.fetchall())
