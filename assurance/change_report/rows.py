"""Read the rows of a change report, a page at a time."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from assurance.change_report import queries
from assurance.change_report.row import Person, ReportRow
from assurance.change_report.row_builders import ROW_BUILDERS, get_user_ids
from assurance.change_report.scope import Fetch, ReportScope, fetch_all
from catalog.errors import NotFound
from catalog.models.user import get_display_name
from common.db.prepared_statements import run_prepared_statement
from releases.records.corrections import update_records
from releases.records.writing import preview_records

BATCH_SIZE: Final = 250


def iter_rows(scope: ReportScope, fetch: Fetch = fetch_all) -> Iterator[ReportRow]:
    """Yield every row, newest first, in constant memory."""
    position = None
    while rows := _load_rows(scope, position, BATCH_SIZE, fetch):
        yield from rows
        position = (rows[-1].deployed_at, rows[-1].pk)


def load_page(scope: ReportScope, direction: str, key: int | None, limit: int) -> list[ReportRow]:
    """Return the rows before (``b``) or after (``a``) the row with this key, nearest first.

    Raises:
        NotFound: the report has no row with this key.
    """
    position = None
    if key is not None:
        pk, source = divmod(key, len(queries.SOURCES))
        sql = f"SELECT at FROM ({queries.SOURCES[source]}) part WHERE id = %(id)s"
        if not (times := fetch_all(sql, {**scope.parameters, "id": pk})):
            raise NotFound("This page does not exist. Start again from the report's first page.")
        position = (times[0][0], key)
    return _load_rows(scope, position, limit, fetch_all, is_ascending=direction == "a")


def load_request_rows(numbers: Sequence[int], fetch: Fetch) -> list[ReportRow]:
    """Return rows without a key or time for these change requests, also for those never deployed."""
    records = [
        orjson.loads(data) for (data,) in fetch(queries.REQUESTS_SQL, {"ids": list(numbers)})
    ]
    _add_missing_records(records)
    people = _load_people({pk for row in records for pk in get_user_ids(row)}, fetch)
    never = datetime.max.replace(tzinfo=UTC)
    return [ROW_BUILDERS[queries.DEPLOYMENT](0, never, record, people) for record in records]


def _load_rows(
    scope: ReportScope,
    position: tuple[datetime, int] | None,
    limit: int,
    fetch: Fetch,
    *,
    is_ascending: bool = False,
) -> list[ReportRow]:
    at, key = position or (None, None)
    population = fetch(
        queries.build_population_sql(is_ascending=is_ascending),
        {**scope.parameters, "at": at, "key": key, "limit": limit},
    )
    if not population:
        return []
    parts = len(queries.SOURCES)
    records = {key: orjson.loads(data) for _, key, data in population if data}
    ids = [key // parts for _, key, _ in population if key % parts == queries.DEPLOYMENT]
    deployments = _load_deployments(ids, fetch)
    outdated = {pk: row["number"] for pk, row in deployments.items() if row["may_be_outdated"]}
    if outdated and fetch is fetch_all:  # a pack does this before it takes its snapshot
        update_records(outdated.values())
        deployments |= _load_deployments(list(outdated), fetch)
    _add_missing_records(list(deployments.values()))
    records |= {pk * parts + queries.DEPLOYMENT: row for pk, row in deployments.items()}
    people = _load_people({pk for row in records.values() for pk in get_user_ids(row)}, fetch)
    return [ROW_BUILDERS[key % parts](key, at, records[key], people) for at, key, _ in population]


def _load_deployments(ids: list[int], fetch: Fetch) -> dict[int, dict[str, Any]]:
    # Planning this query takes longer than running it.
    fetch_details = run_prepared_statement if fetch is fetch_all else fetch
    rows = (orjson.loads(data) for (data,) in fetch_details(queries.DEPLOYMENTS_SQL, {"ids": ids}))
    return {row["deployment"]: row for row in rows}


def _add_missing_records(rows: Sequence[dict[str, Any]]) -> None:
    """A pack can have open requests, and ones that an earlier version started just before its snapshot."""
    missing = {row["number"]: row for row in rows if row["result"] is None}
    for record in preview_records(list(missing)) if missing else ():
        missing[record.pk] |= {
            name: getattr(record, name)
            for name in ("is_reconstructed", "commits", "result", "code_review", "tests", "risks")
        } | {"decisions": record.authorship["decisions"]}


def _load_people(ids: set[Any], fetch: Fetch) -> dict[int, Person]:
    return {
        pk: Person(get_display_name(username, *names), username, pseudonym)
        for pk, pseudonym, username, *names in fetch(
            queries.PEOPLE_SQL, {"ids": list(ids - {None})}
        )
    }
