"""Pass thousands of IDs to a query. Adapting them one by one would take longer than the query."""

from collections.abc import Iterable
from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import BooleanField, F, Func, QuerySet, Value


def format_ids(ids: Iterable[int | None]) -> str:
    """Return an array literal of the distinct IDs, in the order of their index."""
    return f"{{{','.join(map(str, sorted({pk for pk in ids if pk is not None})))}}}"


def is_in(field: str, ids: Iterable[int | None]) -> Func:
    """Return the condition that the field has one of the IDs."""
    return Func(
        F(field),
        Value(format_ids(ids)),
        template="%(expressions)s::bigint[])",
        arg_joiner=" = ANY (",
        output_field=BooleanField(),
    )


def is_in_subquery(field: str, ids: QuerySet[Any, Any]) -> Func:
    """Unlike ``IN``, this can use the field's index when it is one of several alternatives."""
    return Func(
        F(field),
        ArraySubquery(ids),
        template="%(expressions)s)",
        arg_joiner=" = ANY (",
        output_field=BooleanField(),
    )
