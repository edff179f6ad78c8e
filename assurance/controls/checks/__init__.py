"""Compliance checks, grouped by the app whose tables they query."""

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Final

from assurance.controls.checks import (
    catalog,
    changes,
    deployments,
    log,
    models,
    monitoring,
    releases,
)
from assurance.rules.check import (
    CHANGE_SOURCES,
    CHECK_RESULT_COLUMNS,
    ControlCheck,
    ControlCheckGroup,
)

SOURCES: Final[Sequence[ControlCheckGroup]] = (
    log.SOURCE,
    catalog.SOURCE,
    releases.SOURCE,
    deployments.SOURCE,
    changes.SOURCE,
    models.SOURCE,
    monitoring.SOURCE,
)


@cache
def get_all_checks() -> Mapping[str, ControlCheck]:
    return {check.name: check for source in SOURCES for check in source.checks}


def get_shared_ctes(checks: Sequence[ControlCheck], *, is_limited: bool = False) -> list[str]:
    """Return the common table expressions that the checks need.

    Args:
        is_limited: Whether to select only the change requests in the parameter ``changes``.
    """
    needed = {part for check in checks for part in check.needs}
    limited = "SELECT * FROM ({}) c WHERE number = ANY(%(changes)s::bigint[])"
    return [
        f"{name} AS MATERIALIZED ({limited.format(sql) if is_limited and name in CHANGE_SOURCES else sql})"
        for source in SOURCES
        for name, sql in source.shared.items()
        if name in needed
    ]


def build_check_rows_sql(check: ControlCheck, *extra_columns: str) -> str:
    """Return standalone SQL that lists all of the check's records in time order."""
    parts = get_shared_ctes([check])
    with_clause = f"WITH {', '.join(parts)}\n" if parts else ""
    reason = "CASE WHEN holds THEN '' ELSE why END AS why"
    columns = ", ".join(
        reason if name == "why" else name for name in (*CHECK_RESULT_COLUMNS, *extra_columns)
    )
    return f'{with_clause}SELECT {columns} FROM ({check.sql}) c ORDER BY at, id COLLATE "C"'
