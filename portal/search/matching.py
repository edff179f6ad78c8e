"""Find the rows that match a query, in two statements for all sources.

An index finds a rare word quickly, but returns every match of a common one. So the first statement
scans the first few hundred rows of each source, in result order. The second reads an index only
where that gave too few matches, and loads the rows.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from django.db import connection

from catalog.models.visibility import IS_VISIBLE_SQL, VISIBLE_PROJECTS_CTE
from portal.search.analysis import Interpretation
from portal.search.source import Row, SearchSource
from portal.search.terms import Condition, Parameters, Terms

_SCANNED_ROWS_PER_RESULT: Final = 40
_MIN_SCANNED_ROWS: Final = 400
_ESTIMATED_ARRAY_LENGTH: Final = 10
"""The length that PostgreSQL assumes for an array that it cannot see."""

# IS TRUE and OFFSET 0 fix the order of evaluation, so that checking stops at the limit, and
# PostgreSQL never reads a whole table in result order to find a rare word.
_SCAN_SQL: Final = """(
    WITH scanned AS MATERIALIZED (
        SELECT t.* FROM {table} t {joins} WHERE {in_projects} ORDER BY {order} LIMIT {size}
    )
    SELECT json_build_array((SELECT count(*) < {size} FROM scanned), {keys})
)"""
# One pass reads only the columns that the conditions need. It checks every row, so it is not used
# for sources whose access check runs a subquery.
_AGGREGATE_SQL: Final = """(
    SELECT json_build_array(count(*) < {size}, {keys})
    FROM (SELECT t.* FROM {table} t {joins} WHERE {in_projects} ORDER BY {order} LIMIT {size}) t
)"""
_AGGREGATE_KEYS_SQL: Final = "coalesce((array_agg({key}) FILTER (WHERE {check}))[:{limit}], '{{}}')"
_SCANNED_KEYS_SQL: Final = """ARRAY(
    SELECT {key} FROM scanned t WHERE ({check} AND {may_access}) IS TRUE LIMIT {limit}
)"""
_INDEXED_KEYS_SQL: Final = """(
    SELECT {key} FROM (
        SELECT t.*, {score} AS score FROM (SELECT * FROM {table} t WHERE {candidates} OFFSET 0) t
        ORDER BY score DESC, {order} OFFSET 0
    ) t WHERE (
        EXISTS (SELECT FROM (SELECT) one {joins} WHERE {in_projects} OFFSET 0)
        AND {check} AND {may_access}
    ) IS TRUE LIMIT {limit}
)"""
_ROWS_SQL: Final = """
    SELECT {type}::text, to_json(ARRAY(
        SELECT (SELECT to_json(selected) FROM (
            SELECT {key} AS id, {project} AS project, {columns}
        ) selected)
        FROM {table} t {joins} WHERE {key} = ANY(ARRAY({keys})) ORDER BY {order}
    ))
"""
_PROJECT_SLUG_SQL: Final = "(SELECT slug FROM catalog_project owner WHERE owner.id = {project_id})"
_LOAD_SQL: Final = """
    WITH {visible}, found (type, rows) AS MATERIALIZED ({found})
    SELECT *, false FROM found
    UNION ALL SELECT *, true FROM ({similar}) AS similar_names
    WHERE NOT EXISTS (SELECT FROM found WHERE json_array_length(rows) > 0)
"""
_NO_ROWS_SQL: Final = "SELECT ''::text, '[]'::json WHERE false"


def find_rows(
    limits: Mapping[SearchSource, int],
    interpretations: Sequence[Interpretation],
    parameters: Parameters,
) -> list[tuple[str, list[Row], bool]]:
    """Return ``(type, rows, is_approximate)`` for the sources, with rows in the source's order.

    Similar names are returned only if nothing matches exactly.
    """
    lookups = [
        _Lookup(source, limit, Terms(each.words, parameters), each.project_ids)
        for source, limit in limits.items()
        for each in interpretations
    ]
    exact: dict[SearchSource, list[str]] = {}
    similar: dict[SearchSource, list[str]] = {}
    with connection.cursor() as cursor:
        scans = ", ".join(lookup.build_scan() for lookup in lookups)
        cursor.execute(f"WITH {VISIBLE_PROJECTS_CTE} SELECT {scans}", parameters)
        scanned = cursor.fetchone()
        has_matches = any(any(keys) for _, *keys in scanned)
        for lookup, (is_complete, *keys) in zip(lookups, scanned, strict=True):
            if subqueries := lookup.select_keys(keys, is_complete=is_complete):
                exact.setdefault(lookup.source, []).extend(subqueries)
            if lookup.source.name and not has_matches:
                similar.setdefault(lookup.source, []).append(lookup.select_similar_keys())
        sql = _LOAD_SQL.format(
            visible=VISIBLE_PROJECTS_CTE,
            found=_select_rows(exact, parameters),
            similar=_select_rows(similar, parameters),
        )
        cursor.execute(sql, parameters)
        return list(cursor.fetchall())


@dataclass
class _Lookup:
    """Builds the SQL that searches one source for one interpretation of the query."""

    source: SearchSource
    limit: int
    terms: Terms
    project_ids: Sequence[int] | None

    @cached_property
    def conditions(self) -> list[Condition]:
        return list(self.source.build_conditions(self.terms))

    def build_scan(self) -> str:
        """Select whether all rows were scanned, followed by the keys for each condition."""
        scan, select_keys = _SCAN_SQL, _SCANNED_KEYS_SQL
        if self.source.project_id:
            scan, select_keys = _AGGREGATE_SQL, _AGGREGATE_KEYS_SQL
        keys = ", ".join(self._format(select_keys, check=row.check) for row in self.conditions)
        size = max(self.limit * _SCANNED_ROWS_PER_RESULT, _MIN_SCANNED_ROWS)
        return self._format(scan, keys=keys, size=size)

    def select_keys(self, scanned: Sequence[list[int]], *, is_complete: bool) -> list[str]:
        """Return subqueries for the keys that the scan found, and for those that it may have missed."""
        subqueries = [
            self._format(
                _INDEXED_KEYS_SQL,
                candidates=condition.candidates or condition.check,
                check=condition.check if condition.candidates else "true",
                score="0",
            )
            for condition, keys in zip(self.conditions, scanned, strict=True)
            if not is_complete and len(keys) < self.limit
        ]
        if found := [key for keys in scanned for key in keys]:
            subqueries.append(f"SELECT unnest({self.terms.bind(found)}::bigint[])")
        return subqueries

    def select_similar_keys(self) -> str:
        name, terms = self.source.name, self.terms
        return self._format(
            _INDEXED_KEYS_SQL,
            candidates=terms.match_similar_name(name),
            check="true",
            score=f"word_similarity({terms.bind(terms.text)}, {name})",
        )

    def _in_projects(self, column: str) -> str:
        if self.project_ids is None:
            return IS_VISIBLE_SQL.format(column=column)
        ids = f"{self.terms.bind(list(self.project_ids))}::bigint[]"
        if len(self.project_ids) > _ESTIMATED_ARRAY_LENGTH:
            # For a long list, PostgreSQL would read a table newest first until it has enough rows,
            # which is the whole table if the projects are inactive. A subquery hides the length.
            ids = f"(SELECT {ids})::bigint[]"
        return f"{column} = ANY({ids})"

    def _format(self, template: str, **values: Any) -> str:
        source, column = self.source, self.source.project_id
        return template.format(
            **_get_fragments(source),
            **values,
            limit=self.limit,
            in_projects=self._in_projects(column) if column else "true",
            may_access="true" if column else source.build_access_condition(self._in_projects),
        )


def _select_rows(keys: Mapping[SearchSource, Sequence[str]], parameters: Parameters) -> str:
    selects = (
        _ROWS_SQL.format(
            **_get_fragments(source),
            type=parameters.bind(source.type),
            project=_PROJECT_SLUG_SQL.format(project_id=source.project_id or "NULL"),
            columns=source.columns,
            keys=" UNION ALL ".join(subqueries),
        )
        for source, subqueries in keys.items()
    )
    return " UNION ALL ".join(selects) or _NO_ROWS_SQL


def _get_fragments(source: SearchSource) -> dict[str, str]:
    return {"key": source.key, "table": source.table, "joins": source.joins, "order": source.order}
