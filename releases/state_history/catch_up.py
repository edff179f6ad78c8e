"""Notice and record what a 0.6.0 process, which keeps no history, has deployed or retired.

The query that reads the history also checks whether it is behind, so the check adds no query.
"""

from collections.abc import Callable, Iterable
from typing import Final

from django.db import connection
from django.db.models import BooleanField, Func

from catalog.models import Environment
from releases.hooks import RECORD_HISTORY


def build_is_behind_sql(environment: str) -> str:
    """Return the condition that the history lacks something. The argument is SQL for an environment's ID.

    Deployments are recorded in order, so the latest one decides. ``replaced_by`` selects the index.
    """
    return f"""((
        SELECT (latest.finished_at IS NULL) IS DISTINCT FROM (
            SELECT finished_at IS NULL FROM releases_environmentstate
            WHERE environment_id = latest.environment_id AND deployment_id = latest.id
        )
        FROM deployments_deployment latest WHERE environment_id = {environment} AND replaced_by IS NULL
        ORDER BY replaced_by DESC, id DESC LIMIT 1
    ) IS TRUE OR EXISTS (
        SELECT FROM releases_artifactretirement retirement WHERE environment_id = {environment}
            AND (SELECT id FROM releases_environmentstate WHERE retirement_id = retirement.id) IS NULL
        OFFSET 0
    ))"""  # noqa: S608 -- callers pass a column


IS_BEHIND: Final = Func(
    "pk", template=build_is_behind_sql("%(expressions)s"), output_field=BooleanField()
)
"""The same, for a queryset of environments."""


def read_current[Row](
    load: Callable[[], list[Row]], get_status: Callable[[Row], tuple[int, bool]]
) -> list[Row]:
    """Return the rows, and load them again if a history had to catch up.

    Args:
        get_status: returns the ID of a row's environment, and whether its history is behind.
    """
    rows = load()
    behind = {pk for pk, is_behind in map(get_status, rows) if is_behind}
    if not behind or _is_read_only():
        return rows
    _record(behind)
    # A plan that was cached for an empty history takes quadratic time on a long one.
    with connection.cursor() as cursor:
        cursor.execute("DISCARD PLANS")
    return load()


def catch_up_all() -> int:
    """Bring every history up to date. Return the number of those that were behind."""
    behind = list(Environment.objects.filter(IS_BEHIND).values_list("pk", flat=True))
    _record(behind)
    return len(behind)


def analyze_history() -> None:
    """Update the statistics, which makes every connection plan again. Needs the schema's owner."""
    with connection.cursor() as cursor:
        cursor.execute("ANALYZE releases_environmentstate, releases_stateitem")


def _record(environment_ids: Iterable[int]) -> None:
    for pk in sorted(environment_ids):
        RECORD_HISTORY.load()(pk)


def _is_read_only() -> bool:
    """A report that reads from a snapshot shows what is stored. Decisions lock rows, so they can write."""
    with connection.cursor() as cursor:
        cursor.execute("SHOW transaction_read_only")
        return bool(cursor.fetchone()[0] == "on")
