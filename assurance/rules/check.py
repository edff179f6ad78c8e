"""Compliance checks: SQL queries that test one rule over a period.

A check returns one row per record. ``holds`` is true if the record passes, false for an exception, and
NULL if the records show neither ("not shown"). ``why`` gives the reason, or says what is missing. The
parameters are ``projects`` (slugs), ``environment`` (a name), ``tier``, ``since`` and ``until``. Each can
be NULL.

A check over many records finds its exceptions as a set and attaches them with FULL JOIN. They are a
subset of the records, so this equals a LEFT JOIN. However, PostgreSQL never runs it as a nested loop,
which would take quadratic time if it underestimated the exceptions.

Tables that only the scope filters read are attached with LEFT JOIN, so that PostgreSQL skips them when
the filter is not set.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

CHECK_RESULT_COLUMNS: Final = ("about", "id", "label", "at", "holds", "why", "cases")
"""The result columns: object type, key, label, time, pass flag, failure reason and case count."""

CHANGE_SOURCES: Final = ("carried", "signatures", "submitted")
"""The shared CTEs that select the deployments, approvals and change requests of the scope."""

CHANGE_COLUMNS_SQL: Final = (
    "'change-request' AS about, c.number::text AS id, 'CR-' || c.number AS label"
)
"""The first three result columns for the change request with alias ``c``."""

IN_PERIOD_SQL: Final = (
    "{0} IS NOT NULL AND (%(since)s::timestamptz IS NULL OR {0} >= %(since)s::timestamptz)"
    " AND (%(until)s::timestamptz IS NULL OR {0} < %(until)s::timestamptz)"
)
"""SQL condition for the period. Format it with a timestamp column. The planner drops open bounds."""

PERIOD_START_SQL: Final = "coalesce(%(since)s::timestamptz, '-infinity')"
PERIOD_END_SQL: Final = "coalesce(%(until)s::timestamptz, 'infinity')"

IN_USE_SQL: Final = (
    f"en.created_at < {PERIOD_END_SQL}"
    f" AND coalesce(least(en.retired_at, p.archived_at), 'infinity') >= {PERIOD_END_SQL}"
)
"""SQL condition that the environment ``en`` of the project ``p`` is in use at the end of the period."""

IN_PROJECTS_SQL: Final = "(%(projects)s::text[] IS NULL OR {0} = ANY(%(projects)s::text[]))"
"""SQL condition for the projects. Format it with a slug column."""


@dataclass(frozen=True, kw_only=True)
class ControlCheck:
    """One compliance check.

    Attributes:
        name: The identifier used in catalogs.
        title: The rule, as a sentence without a period.
        cases: A plural noun for the records that are counted.
        source: The tables that the query reads.
        needs: The shared CTEs that the query uses.
        sql: A SELECT that returns the result columns.
        of_portal: Whether the check is instance-wide. Only users who can read the whole
            audit log see the exceptions of such a check.
        informational: Whether the check only lists records, without affecting the status.
    """

    name: str
    title: str
    cases: str
    source: Sequence[str]
    sql: str
    needs: Sequence[str] = ()
    is_global: bool = False
    informational: bool = False

    @property
    def is_about_changes(self) -> bool:
        return not set(CHANGE_SOURCES).isdisjoint(self.needs)


@dataclass(frozen=True, kw_only=True)
class ControlCheckGroup:
    """The checks for one app.

    Attributes:
        shared: CTEs used by several checks, by name. A CTE can refer to earlier ones.
    """

    checks: Sequence[ControlCheck]
    shared: Mapping[str, str] = field(default_factory=dict)
