"""Build a frequent queryset's SQL once per process. Building it takes longer than running it."""

import inspect
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cached_property
from typing import Any, Generic, ParamSpec, TypeVar

from django.db import DEFAULT_DB_ALIAS, connections
from django.db.models import Field, Model, QuerySet
from django.db.models.expressions import RawSQL

from common.db.prepared_statements import run_prepared_statement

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


@dataclass
class _CompiledQuery(Generic[P, M]):
    build: Callable[P, QuerySet[M]]
    related: Sequence[str]

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> list[M]:
        values = dict(zip(self._names, args, strict=False)) | kwargs
        return [self._load(row) for row in run_prepared_statement(self._sql, values)]

    @cached_property
    def _names(self) -> list[str]:
        return list(inspect.signature(self.build).parameters)

    @cached_property
    def _queryset(self) -> QuerySet[M]:
        build: Callable[..., QuerySet[M]] = self.build
        return build(**{name: RawSQL(f"@@{name}@@", ()) for name in self._names})  # noqa: S611 -- a parameter name

    @cached_property
    def _models(self) -> dict[str, type[Model]]:
        """The model that each relation leads to. The queryset's own comes first, without a name."""
        models: dict[str, Any] = {"": self._queryset.model}
        for path in self.related:
            parent, _, name = path.rpartition("__")
            models[path] = models[parent]._meta.get_field(name).related_model
        return models

    @cached_property
    def _columns(self) -> dict[str, "Field[Any, Any]"]:
        fields = {
            f"{path}__{field.attname}".removeprefix("__"): field
            for path, model in self._models.items()
            for field in model._meta.concrete_fields
        }
        annotations = self._queryset.query.annotation_select
        return fields | {name: value.output_field for name, value in annotations.items()}

    @cached_property
    def _sql(self) -> str:
        sql, constants = self._queryset.values_list(*self._columns).query.sql_with_params()
        if any(isinstance(value, date) for value in constants):
            raise TypeError(f"{self.build.__name__} must take the current time as an argument.")
        # With the constants in the text, a generic plan can still use partial indexes.
        operations: Any = connections[DEFAULT_DB_ALIAS].ops
        sql = operations.compose_sql(sql, constants).replace("%", "%%")
        sql = re.sub(r"IN \((@@\w+@@)\)", r"= ANY(\1)", sql)
        return re.sub(r"@@(\w+)@@", r"%(\1)s", sql)

    @cached_property
    def _converters(self) -> list[Callable[..., Any] | None]:
        return [getattr(field, "from_db_value", None) for field in self._columns.values()]

    def _convert(self, row: Sequence[Any]) -> Iterator[Any]:
        connection = connections[DEFAULT_DB_ALIAS]
        for convert, value in zip(self._converters, row, strict=True):
            yield convert(value, None, connection) if convert else value

    def _load(self, row: Sequence[Any]) -> M:
        values = self._convert(row)
        instances: dict[str, Any] = {}
        for path, model in self._models.items():
            fields = {field.attname: next(values) for field in model._meta.concrete_fields}
            instance = model.from_db(DEFAULT_DB_ALIAS, list(fields), list(fields.values()))
            instances[path] = None if instance.pk is None else instance
            parent, _, name = path.rpartition("__")
            if path and instances[parent] is not None:
                setattr(instances[parent], name, instances[path])
                # Assigning None to a reverse one-to-one relation does not record that it is empty.
                relation = instances[parent]._meta.get_field(name)
                relation.set_cached_value(instances[parent], instances[path])
        result: M = instances[""]
        vars(result).update(zip(self._queryset.query.annotation_select, values, strict=True))
        return result
