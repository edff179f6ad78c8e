"""Insert and update rows with prepared statements, for the writes that every change request causes.

These functions do not call ``Model.save()`` or send signals, and values cannot be expressions.
"""

from collections.abc import Sequence
from functools import cache
from typing import Any, TypeVar

from django.db import DEFAULT_DB_ALIAS, DatabaseError, connections
from django.db.models import Model

from common.db.prepared_statements import run_prepared_statement

M = TypeVar("M", bound=Model)


def insert_row(row: M, *, on_conflict: str = "") -> M:
    """Insert the row and set its primary key.

    Args:
        on_conflict: the SQL after ``ON CONFLICT``. If nothing is written, the key stays None.
    """
    sql, fields = _build_insert(row.__class__, on_conflict)
    for (pk,) in run_prepared_statement(sql, _get_values(row, fields, is_new=True)):
        row.pk = pk
        row._state.adding, row._state.db = False, DEFAULT_DB_ALIAS
    return row


def update_row(row: Model, *names: str) -> None:
    """Write the named fields, or all of them.

    Raises:
        DatabaseError: the row does not exist.
    """
    sql, fields = _build_update(row.__class__, names)
    if not run_prepared_statement(sql, [*_get_values(row, fields, is_new=False), row.pk]):
        raise DatabaseError(f"{row.__class__.__name__} {row.pk} does not exist.")


def _get_values(row: Model, fields: Sequence[Any], *, is_new: bool) -> list[Any]:
    connection = connections[DEFAULT_DB_ALIAS]
    return [field.get_db_prep_save(field.pre_save(row, is_new), connection) for field in fields]


@cache
def _build_insert(model: Any, on_conflict: str) -> tuple[str, list[Any]]:
    meta = model._meta
    fields = [field for field in meta.concrete_fields if field is not meta.auto_field]
    columns = ", ".join(f'"{field.column}"' for field in fields)
    values = ", ".join(["%s"] * len(fields))
    conflict = on_conflict and f" ON CONFLICT {on_conflict}"
    sql = f'INSERT INTO "{meta.db_table}" ({columns}) VALUES ({values}){conflict}'  # noqa: S608 -- column names
    return f'{sql} RETURNING "{meta.pk.column}"', fields


@cache
def _build_update(model: Any, names: tuple[str, ...]) -> tuple[str, list[Any]]:
    meta = model._meta
    fields = [meta.get_field(name) for name in names] or [
        field for field in meta.concrete_fields if not field.primary_key
    ]
    columns = ", ".join(f'"{field.column}" = %s' for field in fields)
    sql = f'UPDATE "{meta.db_table}" SET {columns} WHERE "{meta.pk.column}" = %s RETURNING 1'  # noqa: S608 -- column names
    return sql, fields
