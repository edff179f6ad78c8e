"""Build model instances from rows that raw SQL returned with ``to_json(row)``."""

from collections.abc import Callable, Mapping
from datetime import datetime
from functools import cache
from typing import Any

from django.db import DEFAULT_DB_ALIAS
from django.db.models import DateTimeField, Model


def build_instance[M: Model](model: type[M], row: Mapping[str, Any], **related: Any) -> M:
    """Build the instance that the ORM would have loaded.

    Args:
        model: a model with only text, number, datetime, JSON or array columns.
        row: column values. Unknown columns are ignored, and missing ones are deferred as with
            ``defer()``.
        related: instances for the foreign keys.
    """
    names, values = [], []
    for name, parse in _get_column_parsers(model):
        if name in row:
            names.append(name)
            value = row[name]
            values.append(value if parse is None or value is None else parse(value))
    result = model.from_db(DEFAULT_DB_ALIAS, names, values)
    for name, related_instance in related.items():
        setattr(result, name, related_instance)
    return result


@cache
def _get_column_parsers(model: type[Model]) -> tuple[tuple[str, Callable[[Any], Any] | None], ...]:
    return tuple(
        (field.attname, datetime.fromisoformat if isinstance(field, DateTimeField) else None)
        for field in model._meta.concrete_fields
    )
