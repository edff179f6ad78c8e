"""Row locks for catalog actions.

To avoid deadlocks, always lock in this order: accounts, roles, teams, projects (each by primary
key), then objects that belong to a project. Locks use ``FOR NO KEY UPDATE``, so new rows can still
reference a locked row.

A locking query must not join through a foreign key that can change. After waiting for a lock,
PostgreSQL reads the locked row again but keeps the joined rows, so the join would find nothing.
"""

from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

from django.db import models

from catalog.models import Project
from common.db.compiled_query import compiled_query


def lock_row[ModelT: models.Model](row: ModelT) -> ModelT:
    """Reload the row and lock it until the transaction ends."""
    # Not type(): request.user is a lazy wrapper, and only __class__ returns the wrapped class.
    model: Any = row.__class__
    rows: list[ModelT] = _compile_lock(model)(row.pk)
    if not rows:
        raise model.DoesNotExist(f"{model.__name__} {row.pk} does not exist.")
    return rows[0]


@cache
def _compile_lock(model: Any) -> Callable[[Any], list[Any]]:
    @compiled_query()
    def lock(pk: Any) -> models.QuerySet[Any]:
        rows: models.QuerySet[Any] = model._default_manager.select_for_update(no_key=True)
        return rows.filter(pk=pk).order_by()

    return lock


def lock_projects(ids: Iterable[int]) -> list[Project]:
    """Lock the projects in primary key order and return them."""
    rows = Project.objects.select_for_update(no_key=True).filter(pk__in=list(ids))
    return list(rows.order_by("pk"))
