"""Keep all derived tables filled and correct."""

import logging
import time
from pkgutil import resolve_name
from typing import Any, Final

from django.utils import timezone

from catalog.derived.table import DerivedTable
from catalog.models import TableComparison

DERIVED_TABLES: Final[list[str]] = []
"""The dotted paths of the ``DerivedTable`` instances. Each app adds its own in ``registrations.py``."""
SWEEP_SECONDS: Final = 10
"""How long a sweep may start new batches of a table. The next sweep continues."""

log = logging.getLogger("gatehouse.derived")


def get_derived_tables() -> list[DerivedTable[Any]]:
    """Return the tables of all apps."""
    return [resolve_name(path) for path in DERIVED_TABLES]


def refresh_derived_tables() -> None:
    """Recompute the stale and missing rows of each derived table, for a limited time."""
    for table in get_derived_tables():
        deadline = time.monotonic() + SWEEP_SECONDS
        table.spread_marks()
        for batch in table.split(table.get_stale_keys()):
            table.refresh(batch)
            if time.monotonic() > deadline:
                break


def compare_table(table: DerivedTable[Any]) -> list[int]:
    """Report and correct the answers that differ from a fresh derivation, and return their keys."""
    keys = table.find_differences()
    TableComparison.objects.update_or_create(
        table_name=table.name, defaults={"compared_at": timezone.now(), "differences": len(keys)}
    )
    if keys:
        log.error(
            "The table %s differed for %d keys, such as %s.", table.name, len(keys), keys[:20]
        )
        table.refresh(keys)
    return keys
