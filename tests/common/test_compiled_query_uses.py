"""Every compiled query sends the SQL that the ORM would send for the same arguments.

`tests/upgrades/test_compiled_queries.py` also compares the rows, on a release's stored data.
"""

import inspect
import re
from datetime import UTC, datetime
from typing import Any

import pytest
from django.db import connection

from tests.common.compiled_queries import find_compiled_queries

pytestmark = pytest.mark.core

QUERIES = find_compiled_queries()


def build_arguments(query, flag):
    """Give each argument its own value, so that swapping two changes the query."""
    return {
        name: {
            int: number,
            Any: number,
            str: f"it's 100% {number}",
            bool: flag,
            datetime: datetime(2000 + number, 1, 1, tzinfo=UTC),
            list[int]: [number, number + 100],
            list[str]: [f"a{number}", f"b{number}"],
        }[parameter.annotation]
        for number, (name, parameter) in enumerate(
            inspect.signature(query.build).parameters.items(), start=11
        )
    }


def explain(sql, parameters):
    """The plan names every column, join and condition, and spells `IN` and `= ANY` alike."""
    with connection.cursor() as cursor:
        cursor.execute(f"EXPLAIN (VERBOSE, COSTS OFF) {sql}", parameters)
        return [re.sub(r"::\w+\[\]", "", line) for (line,) in cursor.fetchall()]


@pytest.mark.parametrize("name", QUERIES)
def test_query_has_the_same_plan_as_its_queryset(db, name):
    query = QUERIES[name]
    for flag in (True, False):
        arguments = build_arguments(query, flag)
        queryset = query._select(query.build(**arguments))
        assert explain(query._sql, arguments) == explain(*queryset.query.sql_with_params())
