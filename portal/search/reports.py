"""The access check for packages and vulnerabilities, whose rows all projects share."""

from typing import Final

from portal.search.source import ProjectFilter
from releases.models.inventory import INDEXED_KINDS

_MAX_REPORTS_TO_READ: Final = 100

_REPORTS_SQL: Final = """
    SELECT id FROM releases_evidence report
    WHERE replaced_by_id IS NULL AND kind IN ({kinds}) AND {in_projects}
"""
# With few reports, most candidates fail the check, so it is faster to read all entries once.
_IS_LISTED_SQL: Final = """CASE WHEN EXISTS ({reports} OFFSET {max_reports}) THEN EXISTS (
    SELECT FROM {table} entry
    WHERE entry.{column} = t.id AND EXISTS ({reports} AND id = entry.evidence_id OFFSET 0) OFFSET 0
) ELSE t.id = ANY(SELECT {column} FROM {table} WHERE evidence_id = ANY(ARRAY({reports}))) END"""


def build_is_listed_sql(table: str, column: str, in_projects: ProjectFilter) -> str:
    """Return the condition that a current report in the projects has an entry for the row."""
    reports = _REPORTS_SQL.format(
        kinds=", ".join(f"'{kind}'" for kind in INDEXED_KINDS),
        in_projects=in_projects("report.project_id"),
    )
    return _IS_LISTED_SQL.format(
        reports=reports, max_reports=_MAX_REPORTS_TO_READ, table=table, column=column
    )
