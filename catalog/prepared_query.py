"""Querysets that every look at a page asks: composed once a process, and planned once a connection.

Composing and planning take several times as long as answering. The queryset stays the one place that says
what is read; whatever differs between calls, the time too, is a ``Parameter`` or a function of the database.
"""

import re
from collections.abc import Callable
from functools import cached_property
from typing import Any, Final, Generic, TypeVar

from django.db import DEFAULT_DB_ALIAS, connection
from django.db.models import BooleanField, Expression, F, Field, Func, Model, QuerySet
from django.db.models import query as querysets

from catalog.statement import rows_of

M = TypeVar("M", bound=Model)

_MARKED: Final = re.compile(r"\x02(\w+)\x03")


class Parameter(Expression):
    """A value that is given by name when the query is run."""

    def __init__(self, name: str) -> None:
        super().__init__(output_field=Field())
        self.name = name

    def as_sql(self, compiler: Any, connection: Any) -> tuple[str, Any]:
        """Leave a mark that no constant of the code contains."""
        return f"\x02{self.name}\x03", []


def among(column: str, parameter: str) -> Func:
    """Return the condition that the column has one of the values of a list."""
    return Func(
        F(column),
        Parameter(parameter),
        template="%(expressions)s)",
        arg_joiner=" = ANY (",
        output_field=BooleanField(),
    )


class PreparedQuery(Generic[M]):
    """Decorates a function that returns a queryset of models; called with its parameters, it reads them."""

    def __init__(self, compose: Callable[[], QuerySet[M]]) -> None:
        self._compose = compose

    def __call__(self, **parameters: Any) -> list[M]:
        """Return the instances, with what is annotated and selected along; one query."""
        statement, compiler, make = self._composed
        return [make(row) for row in compiler.results_iter([rows_of(statement, parameters)])]

    @cached_property
    def _composed(self) -> tuple[str, Any, Callable[[Any], M]]:
        compiler = self._compose().query.get_compiler(DEFAULT_DB_ALIAS)
        # Constants stand in the statement: a plan for any value could use no partial index.
        operations: Any = connection.ops
        whole = operations.compose_sql(*compiler.as_sql()).replace("%", "%%")
        return _MARKED.sub(r"%(\1)s", whole), compiler, _maker(compiler)


def _maker(compiler: Any) -> Callable[[Any], Any]:
    """Return what makes an instance of a row, as ``ModelIterable`` of django/db/models/query.py does."""
    model, places = compiler.klass_info["model"], compiler.klass_info["select_fields"]
    names = [compiler.select[place][0].target.attname for place in places]
    related = querysets.get_related_populators(  # type: ignore[call-arg]  # the stubs are of Django 6
        compiler.klass_info, compiler.select, DEFAULT_DB_ALIAS
    )

    def make(row: Any) -> Any:
        instance = model.from_db(DEFAULT_DB_ALIAS, names, [row[place] for place in places])
        for each in related:
            each.populate(row, instance)
        for name, place in compiler.annotation_col_map.items():
            setattr(instance, name, row[place])
        return instance

    return make
