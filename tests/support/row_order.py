"""Makes the row order of the tests' own queries deterministic.

Without ORDER BY, PostgreSQL returns rows in an order that depends on the plan and on earlier tests. A
queryset that test code evaluates is therefore ordered by primary key, unless it has an order already.
Queries that application code evaluates are not changed, so a missing order there is not hidden.
"""

import sys

from django.db.models import QuerySet

_fetch_all = QuerySet._fetch_all


def install() -> None:
    QuerySet._fetch_all = _fetch_all_in_order


def _fetch_all_in_order(queryset: QuerySet) -> None:
    if queryset._result_cache is None and _is_called_by_a_test() and _can_be_ordered(queryset):
        # Not through the `query` setter, which would turn `values_list()` into `values()`.
        queryset._query = queryset.order_by("pk").query
    _fetch_all(queryset)


def _is_called_by_a_test() -> bool:
    # The frames in between: `_fetch_all_in_order`, and `__iter__`, `__len__` or `__bool__`.
    return sys._getframe(3).f_globals.get("__name__", "").startswith("tests.")


def _can_be_ordered(queryset: QuerySet) -> bool:
    """Return whether it has no order, and adding one would leave the set of rows the same."""
    query = queryset.query
    return not (
        queryset.ordered or query.is_sliced or query.distinct or query.combinator or query.group_by
    )
