"""Pass thousands of IDs to a query. Adapting them one by one would take longer than the query."""

from collections.abc import Iterable

from django.db.models import BooleanField, F, Func, Value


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
