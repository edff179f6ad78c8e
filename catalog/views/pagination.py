"""Keyset pagination: constant cost at any depth, and stable while rows are inserted."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from django import forms
from django.db.models import Model, QuerySet
from django.http import HttpRequest, QueryDict

PAGE_SIZE = 50


@dataclass(frozen=True)
class KeysetPage[RowT: Model]:
    """One page of rows and the URLs of the adjacent pages, which are empty at either end."""

    rows: list[RowT]
    before_url: str = ""
    after_url: str = ""


def paginate[RowT: Model](
    queryset: QuerySet[RowT],
    request: HttpRequest,
    *,
    key: str = "pk",
    descending: bool = False,
    size: int = PAGE_SIZE,
    load_rows: Callable[[QuerySet[RowT]], list[Any]] = list,
) -> KeysetPage[RowT]:
    """Return the page selected by ``?after=`` or ``?before=``. Runs one query.

    ``key`` must be a unique column. An invalid cursor returns the first page. ``load_rows`` can
    build objects other than model instances, which must also have the key attribute.
    """
    after, before = (_parse_cursor(queryset, request, name, key) for name in ("after", "before"))
    backwards = before is not None and after is None
    start = before if backwards else after
    ascending = descending == backwards
    if start is not None:
        queryset = queryset.filter(**{f"{key}__{'gt' if ascending else 'lt'}": start})
    rows = load_rows(queryset.order_by(key if ascending else f"-{key}")[: size + 1])
    has_more, rows = len(rows) > size, rows[:size]
    if backwards:
        rows.reverse()
    has_after, has_before = (
        (start is not None, has_more) if backwards else (has_more, start is not None)
    )
    return KeysetPage(
        rows,
        before_url=_build_page_url(request, "before", rows[0], key) if rows and has_before else "",
        after_url=_build_page_url(request, "after", rows[-1], key) if rows and has_after else "",
    )


def _parse_cursor(queryset: QuerySet[Any], request: HttpRequest, name: str, key: str) -> Any:
    raw_value = request.GET.get(name)
    if not raw_value:
        return None
    options = queryset.model._meta
    field = options.pk if key == "pk" else options.get_field(key)
    is_number = not field.empty_strings_allowed
    form_field = (
        forms.IntegerField(min_value=0, max_value=2**63 - 1) if is_number else forms.CharField()
    )
    try:
        return form_field.clean(raw_value)
    except forms.ValidationError:
        return None


def _build_page_url(request: HttpRequest, name: str, row: Any, key: str) -> str:
    query: QueryDict = request.GET.copy()
    for other in ("after", "before"):
        query.pop(other, None)
    query[name] = str(getattr(row, key))
    return f"{request.path}?{query.urlencode()}"
