"""Build a frequent queryset's SQL once per process. Building it takes longer than running it."""

import inspect
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cache, cached_property
from typing import Any, Generic, ParamSpec, TypeVar

from django.db import DEFAULT_DB_ALIAS, connections
from django.db.models import Field, Model, QuerySet
from django.db.models.expressions import RawSQL

from common.db.raw_sql import fetch_rows

P = ParamSpec("P")
M = TypeVar("M", bound=Model)


def compiled_query(*related: str) -> Callable[[Callable[P, QuerySet[M]]], Callable[P, list[M]]]:
    """Turn a function that returns a queryset into one that returns its rows.

    The function runs once, with an expression for each argument, so it may only pass its arguments
    to lookups. Callers pass plain values: IDs instead of instances, and lists for ``__in``.

    Args:
        related: as for ``select_related``, with each relation after the one that leads to it.
    """
    return lambda build: _CompiledQuery(build, related)


def compiled_values(build: Callable[P, QuerySet[Any, Any]]) -> Callable[P, list[tuple[Any, ...]]]:
    """Like ``compiled_query``, for a function that returns a ``values_list()`` without JSON columns."""

    @cache
    def get_sql() -> str:
        return _compile(build, _call_with_placeholders(build))

    names = _get_parameter_names(build)

    def run(*args: P.args, **kwargs: P.kwargs) -> list[tuple[Any, ...]]:
        return fetch_rows(get_sql(), dict(zip(names, args, strict=False)) | kwargs)

    return run


def _get_parameter_names(build: Callable[..., Any]) -> list[str]:
    return list(inspect.signature(build).parameters)


def _call_with_placeholders(build: Callable[..., Any]) -> Any:
    return build(**{name: RawSQL(f"@@{name}@@", ()) for name in _get_parameter_names(build)})  # noqa: S611 -- a parameter name


def _compile(build: Callable[..., Any], queryset: QuerySet[Any, Any]) -> str:
    sql, constants = queryset.query.sql_with_params()
    if any(isinstance(value, date) for value in constants):
        raise TypeError(f"{build.__name__} must take the current time as an argument.")
    # With the constants in the text, a generic plan can still use partial indexes.
    operations: Any = connections[DEFAULT_DB_ALIAS].ops
    sql = operations.compose_sql(sql, constants).replace("%", "%%")
    sql = re.sub(r"IN \((@@\w+@@)\)", r"= ANY(\1)", sql)
    return re.sub(r"@@(\w+)@@", r"%(\1)s", sql)


@dataclass
class _Part:
    """The columns of a row that belong to one model."""

    model: Any
    names: list[str]
    columns: slice
    pk_column: int
    parent: str = ""
    relation: Any = None


@dataclass
class _CompiledQuery(Generic[P, M]):
    build: Callable[P, QuerySet[M]]
    related: Sequence[str]

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> list[M]:
        values = dict(zip(self._names, args, strict=False)) | kwargs
        return [self._load(list(row)) for row in fetch_rows(self._sql, values)]

    @cached_property
    def _names(self) -> list[str]:
        return _get_parameter_names(self.build)

    @cached_property
    def _queryset(self) -> QuerySet[M]:
        queryset: QuerySet[M] = _call_with_placeholders(self.build)
        return queryset

    @cached_property
    def _parts(self) -> dict[str, _Part]:
        """By relation. The queryset's own model comes first, without a name."""
        parts: dict[str, _Part] = {}
        start = 0
        for path in ("", *self.related):
            parent, _, name = path.rpartition("__")
            relation = parts[parent].model._meta.get_field(name) if path else None
            model = relation.related_model if relation else self._queryset.model
            names = [field.attname for field in model._meta.concrete_fields]
            pk_column = start + names.index(model._meta.pk.attname)
            columns = slice(start, start + len(names))
            parts[path] = _Part(model, names, columns, pk_column, parent, relation)
            start = columns.stop
        return parts

    @cached_property
    def _annotations(self) -> dict[str, Any]:
        return dict(self._queryset.query.annotation_select)

    @cached_property
    def _columns(self) -> dict[str, "Field[Any, Any]"]:
        fields = {
            f"{path}__{field.attname}".removeprefix("__"): field
            for path, part in self._parts.items()
            for field in part.model._meta.concrete_fields
        }
        return fields | {name: value.output_field for name, value in self._annotations.items()}

    @cached_property
    def _sql(self) -> str:
        return _compile(self.build, self._queryset.values_list(*self._columns))

    @cached_property
    def _converters(self) -> list[tuple[int, Callable[..., Any]]]:
        return [
            (index, convert)
            for index, field in enumerate(self._columns.values())
            if (convert := getattr(field, "from_db_value", None))
        ]

    def _load(self, row: list[Any]) -> M:
        if self._converters:
            connection = connections[DEFAULT_DB_ALIAS]
            for index, convert in self._converters:
                row[index] = convert(row[index], None, connection)
        instances: dict[str, Any] = {}
        for path, part in self._parts.items():
            instance = None
            if row[part.pk_column] is not None:
                instance = part.model.from_db(DEFAULT_DB_ALIAS, part.names, row[part.columns])
            instances[path] = instance
            if path and (parent := instances[part.parent]) is not None:
                part.relation.set_cached_value(parent, instance)
                if instance is not None and part.relation.one_to_one:
                    part.relation.remote_field.set_cached_value(instance, parent)
        result: M = instances[""]
        if annotations := self._annotations:
            vars(result).update(zip(annotations, row[-len(annotations) :], strict=True))
        return result
