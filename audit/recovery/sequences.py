"""Advance database sequences so that IDs that appear in the log are never reused."""

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from django.apps import apps
from django.core.exceptions import ObjectDoesNotExist
from django.db import models

from audit.recovery.tables import execute

_SAMPLE_ID: Final = 7
_IDS_PER_LOST_ENTRY: Final = 10
"""IDs to skip per lost entry in tables without their own streams. Rolled-back actions also consume IDs."""
_ADVANCE_SEQUENCE_SQL: Final = """
SELECT setval(pg_get_serial_sequence(%s, %s), greatest(%s, nextval(pg_get_serial_sequence(%s, %s)) - 1 + %s))
"""


class _SequenceTable(NamedTuple):
    """A table with an auto-incrementing primary key.

    Attributes:
        kind: The prefix of its rows' streams, or empty if they have none.
    """

    table: str
    column: str
    kind: str


def advance_sequences(streams: Iterable[str], *, lost: int) -> None:
    """Advance every table's sequence past the IDs used in these streams.

    Args:
        streams: All stream names in the log, such as ``change-request/12``.
        lost: The number of entries that the database lost.
    """
    highest: dict[str, int] = {}
    for stream in streams:
        kind, _, number = stream.partition("/")
        if number.isdecimal():
            highest[kind] = max(highest.get(kind, 1), int(number))
    for table, column, kind in _iter_sequence_tables():
        minimum, skip = (highest.get(kind, 1), 0) if kind else (1, _IDS_PER_LOST_ENTRY * lost)
        execute(_ADVANCE_SEQUENCE_SQL, [table, column, minimum, table, column, skip])


def _iter_sequence_tables() -> Iterator[_SequenceTable]:
    for model in apps.get_models():
        key = model._meta.pk
        if isinstance(key, models.AutoField | models.BigAutoField) and key.column:
            yield _SequenceTable(model._meta.db_table, key.column, _get_stream_prefix(model))


def _get_stream_prefix(model: type[models.Model]) -> str:
    """Return the model's stream prefix, or an empty string if its streams do not use its ID."""
    try:
        stream = str(getattr(model(pk=_SAMPLE_ID), "audit_stream", ""))
    except ObjectDoesNotExist, AttributeError, ValueError:
        return ""  # the model uses its parent's stream, and this sample instance has no parent
    kind, _, number = stream.partition("/")
    return kind if number == str(_SAMPLE_ID) else ""
