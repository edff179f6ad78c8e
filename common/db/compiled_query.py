"""Build a frequent queryset's SQL once per process. Building it takes longer than running it."""

import dis
import inspect
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cached_property
from typing import Any, NoReturn

from django.db import DEFAULT_DB_ALIAS, connections
from django.db.models import Field, Model, QuerySet
from django.db.models.expressions import RawSQL

from common.db.raw_sql import fetch_rows


def compiled_query[**P, M: Model](
    *related: str,
) -> Callable[[Callable[P, QuerySet[M]]], Callable[P, list[M]]]:
    """Turn a function that returns a queryset into one that returns its rows.

    The function runs once, with a ``Placeholder`` for each argument, so it may only pass its arguments
    to lookups. Callers pass plain values: IDs instead of instances, and lists for ``__in``.

    A call raises ``TypeError`` if the function branches on an argument, or if an argument is None: the
    ORM would write ``IS NULL``, which is another query. For an optional value, pass a list to ``__in``.

    Args:
        related: as for ``select_related``, with each relation after the one that leads to it. The first
            can be a ``FilteredRelation``.
    """
    return lambda build: _ModelQuery(build, related)


def compiled_values[**P](
    build: Callable[P, QuerySet[Any, Any]],
) -> Callable[P, list[tuple[Any, ...]]]:
    """Like ``compiled_query``, for a function that returns a ``values_list()`` without JSON columns."""
    return CompiledQuery(build)


class Placeholder:
    """Replaces an argument while the SQL is built. Any attempt to read its value raises ``TypeError``."""

    def __init__(self, function: str, argument: str) -> None:
        self._function, self._argument = function, argument

    def resolve_expression(self, *args: Any, **kwargs: Any) -> RawSQL:
        return RawSQL(f"@@{self._argument}@@", ())  # noqa: S611 -- a parameter name

    def _reject(self, *args: object) -> NoReturn:
        raise TypeError(
            f"{self._function} is compiled once, so it cannot branch on {self._argument!r} or read its "
            "value. Pass the argument to a lookup, or use a plain queryset."
        )

    __bool__ = __eq__ = __lt__ = __le__ = __gt__ = __ge__ = _reject
    __hash__ = __len__ = __contains__ = __str__ = _reject


@dataclass
class CompiledQuery[**P, RowT]:
    """Runs the SQL of the queryset that ``build`` returns."""

    build: Callable[P, QuerySet[Any, Any]]

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> list[RowT]:
        values = dict(zip(self._names, args, strict=False)) | kwargs
        for name, value in values.items():
            if value is None:
                raise TypeError(
                    f"{self.build.__name__} is compiled, so {name!r} cannot be None. Handle None in the "
                    "caller, or pass a list to an __in lookup."
                )
            if isinstance(value, list) and None in value:  # the ORM's __in ignores None too
                values[name] = [item for item in value if item is not None]
        return [self._load(row) for row in fetch_rows(self._sql, values)]

    @cached_property
    def _names(self) -> list[str]:
        parameters = inspect.signature(self.build).parameters
        if any(parameter.default is not parameter.empty for parameter in parameters.values()):
            raise TypeError(
                f"{self.build.__name__} is compiled, so its arguments cannot have defaults."
            )
        return list(parameters)

    @cached_property
    def _queryset(self) -> QuerySet[Any, Any]:
        build: Callable[..., QuerySet[Any, Any]] = self.build
        return build(**{name: Placeholder(build.__name__, name) for name in self._names})

    @cached_property
    def _sql(self) -> str:
        sql, constants = self._select(self._queryset).query.sql_with_params()
        if any(isinstance(value, date) for value in constants):
            raise TypeError(f"{self.build.__name__} must take the current time as an argument.")
        if unused := [name for name in self._names if f"@@{name}@@" not in sql]:
            raise TypeError(
                f"{self.build.__name__} is compiled once, so it cannot branch on {unused[0]!r} or "
                "ignore it. Pass the argument to a lookup, or use a plain queryset."
            )
        # A placeholder cannot intercept `flag is True` or `isinstance(key, int)`.
        if any("_IF_" in step.opname for step in dis.get_instructions(self.build)):
            raise TypeError(
                f"{self.build.__name__} is compiled once, so it cannot branch. Move the condition to "
                "the caller, or use a plain queryset."
            )
        # With the constants in the text, a generic plan can still use partial indexes.
        operations: Any = connections[DEFAULT_DB_ALIAS].ops
        sql = operations.compose_sql(sql, constants).replace("%", "%%")
        sql = re.sub(r"IN \((@@\w+@@)\)", r"= ANY(\1)", sql)
        return re.sub(r"@@(\w+)@@", r"%(\1)s", sql)

    def _select(self, queryset: QuerySet[Any, Any]) -> QuerySet[Any, Any]:
        return queryset

    def _load(self, values: tuple[Any, ...]) -> Any:
        return values


@dataclass
class _Part:
    """The columns of a row that belong to one model."""

    model: Any
    names: list[str]
    columns: slice
    pk_column: int
    parent: str = ""
    relation: Any = None
    alias: str = ""
    """The name of its ``FilteredRelation``, if it has one."""

    def attach(self, parent: Model, instance: Model | None) -> None:
        """Link the instances as ``select_related`` does."""
        if not self.alias:
            self.relation.set_cached_value(parent, instance)
        elif instance is not None:
            setattr(parent, self.alias, instance)
        if instance is not None and (self.alias or self.relation.one_to_one):
            self.relation.remote_field.set_cached_value(instance, parent)


@dataclass
class _ModelQuery[**P, M: Model](CompiledQuery[P, M]):
    """Turns each row into a model instance with its related instances."""

    related: Sequence[str]

    @cached_property
    def _parts(self) -> dict[str, _Part]:
        """By relation. The queryset's own model comes first, without a name."""
        parts: dict[str, _Part] = {}
        masks: dict[str, Any] = {"": self._queryset.query.get_select_mask()}
        start = 0
        for path in ("", *self.related):
            parent, _, name = path.rpartition("__")
            alias = ""
            if filtered := vars(self._queryset.query)["_filtered_relations"].get(path):
                alias, name = path, filtered.relation_name
            relation = parts[parent].model._meta.get_field(name) if path else None
            model = relation.related_model if relation else self._queryset.model
            mask = masks.setdefault(path, masks[parent].get(relation, {}))  # from only() or defer()
            fields = model._meta.concrete_fields
            names = [field.attname for field in fields if not mask or field in mask]
            pk_column = start + names.index(model._meta.pk.attname)
            columns = slice(start, start + len(names))
            parts[path] = _Part(model, names, columns, pk_column, parent, relation, alias)
            start = columns.stop
        return parts

    @cached_property
    def _annotations(self) -> dict[str, Any]:
        return dict(self._queryset.query.annotation_select)

    @cached_property
    def _columns(self) -> "dict[str, Field[Any, Any]]":
        fields = {
            f"{path}__{field.attname}".removeprefix("__"): field
            for path, part in self._parts.items()
            for field in part.model._meta.concrete_fields
            if field.attname in part.names
        }
        return fields | {name: value.output_field for name, value in self._annotations.items()}

    def _select(self, queryset: QuerySet[Any, Any]) -> QuerySet[Any, Any]:
        return queryset.values_list(*self._columns)

    @cached_property
    def _converters(self) -> list[tuple[int, Callable[..., Any]]]:
        return [
            (index, convert)
            for index, field in enumerate(self._columns.values())
            if (convert := getattr(field, "from_db_value", None))
        ]

    def _load(self, values: tuple[Any, ...]) -> M:
        row = list(values)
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
                part.attach(parent, instance)
        result: M = instances[""]
        if annotations := self._annotations:
            vars(result).update(zip(annotations, row[-len(annotations) :], strict=True))
        return result
