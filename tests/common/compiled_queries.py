"""Find every compiled query in the source, and describe results so that they can be compared."""

import re
from importlib import import_module

from django.db.models import Model

from catalog.db import locking
from catalog.models import Project
from common.db.compiled_query import CompiledQuery
from devkit.launcher.layout import ROOT

USE = re.compile(r"(?:@|= )compiled_(?:query|values)\b")
CREATED_ON_DEMAND = {locking.__name__: {"lock": locking._compile_lock(Project)}}


def find_compiled_queries() -> dict[str, CompiledQuery]:
    """Return them by dotted path."""
    queries = {}
    for path in sorted(path for app in ROOT.glob("*/apps.py") for path in app.parent.rglob("*.py")):
        if uses := USE.findall(path.read_text()):
            module = ".".join(path.relative_to(ROOT).with_suffix("").parts)
            members = vars(import_module(module)) | CREATED_ON_DEMAND.get(module, {})
            own = {
                f"{module}.{name}": value
                for name, value in members.items()
                if isinstance(value, CompiledQuery) and value.build.__module__ == module
            }
            assert len(own) == len(uses), f"Add the queries of {module} to CREATED_ON_DEMAND."
            queries |= own
    return queries


def run_with_orm(query: CompiledQuery, **arguments) -> list:
    queryset = query.build(**arguments)
    related = getattr(query, "related", ())
    return list(queryset.select_related(*related) if related else queryset)


def describe(row, parents=()):
    """Return the fields and annotations of a model instance and of those that were loaded with it."""
    if not isinstance(row, Model):
        return row
    values = {key: value for key, value in vars(row).items() if key != "_state"}
    for name, other in row._state.fields_cache.items():
        if not any(other is parent for parent in parents):
            values[name] = describe(other, (*parents, row))
    return dict(sorted(values.items()))
