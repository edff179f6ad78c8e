"""Analyze a query: stem its words, and find those that name a project."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from django.db import connection

from catalog.models import User
from catalog.models.visibility import (
    IS_VISIBLE_SQL,
    VISIBLE_PROJECTS_CTE,
    can_view_all_projects,
    get_visibility_parameters,
)
from portal.search.terms import Parameters, Terms
from portal.search.words import Word

MAX_LISTED_PROJECTS: Final = 50
"""Up to this many project IDs are written into a statement, so that PostgreSQL plans for them."""
_MAX_NAMED_PROJECTS: Final = 50

PROJECT_NAME_SQL: Final = "lower(t.slug || ' ' || t.name)"

_ANALYSIS_SQL: Final = """
SELECT
    ARRAY(SELECT id FROM visible LIMIT {max_listed} + 1),
    json_build_array({stems}),
    json_build_array({projects})
"""
# These settings last for the transaction. A search reads few rows, but estimates for text
# conditions are too poor for PostgreSQL to know that.
_SETTINGS_SQL: Final = """
SELECT set_config('pg_trgm.word_similarity_threshold', '0.4', true),
    set_config('jit', 'off', true), set_config('max_parallel_workers_per_gather', '0', true),
    set_config('enable_hashjoin', 'off', true), set_config('enable_mergejoin', 'off', true)
"""
_PROJECTS_SQL: Final = """(
    SELECT array_agg(t.id ORDER BY length(t.slug), t.id) FROM catalog_project t
    WHERE {condition} AND {is_visible}
)"""


@dataclass(frozen=True)
class Interpretation:
    """One way to read a query.

    Attributes:
        project_ids: the visible projects to search, or None for all that the user can see.
    """

    words: tuple[Word, ...]
    project_ids: Sequence[int] | None


def interpret(texts: Sequence[str], user: User) -> list[Interpretation]:
    """Return the query as a whole, then without a project name at its start or end.

    Must run in the transaction of the search.
    """
    parameters = Parameters(get_visibility_parameters(user))
    sql = _ANALYSIS_SQL.format(
        max_listed=MAX_LISTED_PROJECTS,
        stems=", ".join(f"ts_lexize('english_stem', {parameters.bind(t)})" for t in texts),
        projects=", ".join(
            _build_projects_sql(Terms((Word(text),), parameters)) if len(texts) > 1 else "NULL"
            for text in texts
        ),
    )
    with connection.cursor() as cursor:
        cursor.execute(_SETTINGS_SQL)
        cursor.execute(f"WITH {VISIBLE_PROJECTS_CTE} {sql}", parameters)
        visible, stems, named = cursor.fetchone()
    analyzed = [
        (Word(text, "".join(stem)), ids or [])
        for text, stem, ids in zip(texts, stems, named, strict=True)
    ]
    # Stop words, such as "the", have no stem.
    kept = [(word, ids) for word, ids in analyzed if word.stem] or analyzed
    is_listed = len(visible) <= MAX_LISTED_PROJECTS and not can_view_all_projects(user)
    return [
        Interpretation(tuple(word for word, _ in kept), visible if is_listed else None),
        *_split_off_project(kept),
        *(
            Interpretation(found.words[::-1], found.project_ids)
            for found in _split_off_project(kept[::-1])
        ),
    ]


def _build_projects_sql(terms: Terms) -> str:
    exact, similar = (
        _PROJECTS_SQL.format(condition=condition, is_visible=IS_VISIBLE_SQL.format(column="t.id"))
        for condition in (
            terms.match_name(PROJECT_NAME_SQL),
            terms.match_similar_name(PROJECT_NAME_SQL),
        )
    )
    return f"coalesce({exact}, {similar})"


def _split_off_project(words: Sequence[tuple[Word, list[int]]]) -> Iterator[Interpretation]:
    """Read as many leading words as possible as a project name, leaving at least one."""
    count, project_ids = 0, words[0][1]
    for _, named in words[:-1]:
        candidates = set(project_ids)
        remaining = [project_id for project_id in named if project_id in candidates]
        if not remaining:
            break
        count, project_ids = count + 1, remaining
    if count:
        rest = tuple(word for word, _ in words[count:])
        # The shortest name is the closest match. It is searched alone, so others cannot displace it.
        for group in filter(None, (project_ids[:1], project_ids[1:_MAX_NAMED_PROJECTS])):
            yield Interpretation(rest, group)
