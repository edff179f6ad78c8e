"""Sort a table by the column in ``?sort=``, with keyset pagination.

``sort=name`` is ascending and ``sort=-name`` is descending. Rows with equal values are ordered
newest first, so the order is total and no row repeats or disappears between pages.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Final
from urllib.parse import urlencode

from django import forms
from django.contrib.postgres.fields import ArrayField
from django.db.models import (
    BigIntegerField,
    Case,
    DateTimeField,
    Expression,
    F,
    Func,
    IntegerField,
    Q,
    QuerySet,
    Value,
    When,
)
from django.db.models.functions import Cast
from django.http import HttpRequest

from catalog.views.pagination import KeysetPage, paginate

BATCH_SIZE: Final = 500
_CURSOR_SEPARATOR: Final = "~"
_ID_FIELD: Final = forms.IntegerField(min_value=0, max_value=2**63 - 1)


@dataclass(frozen=True)
class SortColumn:
    """A sortable column.

    Attributes:
        value: a text, integer or datetime expression that is never null. None sorts by primary key.
        descending_first: the direction of the first click.
    """

    label: str
    value: Expression | F | None = None
    descending_first: bool = False


@dataclass(frozen=True)
class SortHeader:
    """A sortable column of the ``table`` tag."""

    label: str
    url: str
    direction: str


def rank_by(field: str, values: Iterable[str]) -> Case:
    """Return an expression that sorts a field in the order of ``values``."""
    ranks = [When(**{field: value}, then=Value(rank)) for rank, value in enumerate(values)]
    return Case(*ranks, default=Value(len(ranks)), output_field=IntegerField())


def build_list_url(request: HttpRequest, path: str = "", **changes: str) -> str:
    """Return a URL with the request's filters and order, without its cursor or empty parameters."""
    params = {**request.GET.dict(), "after": "", "before": "", **changes}
    query = urlencode({name: value for name, value in params.items() if value})
    return f"{path or request.path}?{query}".removesuffix("?")


class Sorting:
    """The order that a request selects. An unknown column gives the default order and an ``error``."""

    def __init__(
        self, request: HttpRequest, columns: Mapping[str, SortColumn], *, default: str
    ) -> None:
        self._request, self._columns = request, columns
        selected = request.GET.get("sort") or default
        self.error = ""
        if selected.removeprefix("-") not in columns:
            self.error = f"Unknown sort column. Use one of: {', '.join(columns)}."
            selected = default
        self.parameter = "" if selected == default else selected
        self._name, self._is_descending = selected.removeprefix("-"), selected.startswith("-")
        self._value = columns[self._name].value

    @cached_property
    def headers(self) -> dict[str, SortHeader]:
        """The column headers by name. Each links to the first page in its order."""
        return {name: self._build_header(name, column) for name, column in self._columns.items()}

    def _build_header(self, name: str, column: SortColumn) -> SortHeader:
        direction, descending_next = "", column.descending_first
        if name == self._name:
            direction = "descending" if self._is_descending else "ascending"
            descending_next = not self._is_descending
        url = build_list_url(self._request, sort=f"-{name}" if descending_next else name)
        return SortHeader(column.label, url, direction)

    def order(self, queryset: QuerySet[Any]) -> QuerySet[Any]:
        if self._value is None:
            return queryset.order_by("-pk" if self._is_descending else "pk")
        annotated: QuerySet[Any] = queryset.annotate(sort_value=self._value)
        return annotated.order_by("-sort_value" if self._is_descending else "sort_value", "-pk")

    def iter_batches(self, queryset: QuerySet[Any]) -> Iterator[QuerySet[Any]]:
        """Yield all rows in order. The IDs are read first, so an edit cannot repeat or drop a row."""
        ids = list(self.order(queryset).values_list("pk", flat=True))
        for start in range(0, len(ids), BATCH_SIZE):
            yield _select_in_order(queryset, ids[start : start + BATCH_SIZE])

    def paginate(
        self,
        queryset: QuerySet[Any],
        *,
        size: int,
        load_rows: Callable[[QuerySet[Any]], list[Any]] = list,
    ) -> KeysetPage[Any]:
        """Return the page selected by ``?after=`` or ``?before=``. Runs at most two queries."""
        if self._value is None:
            return paginate(
                queryset, self._request, key=queryset.model._meta.pk.name,
                descending=self._is_descending, size=size, load_rows=load_rows,
            )  # fmt: skip
        page = self.paginate_ids(queryset, size=size)
        if not page.rows:
            return page
        return replace(page, rows=load_rows(_select_in_order(queryset, page.rows)))

    def paginate_ids(self, queryset: QuerySet[Any], *, size: int) -> KeysetPage[Any]:
        """Return the page as IDs, for a column that has a ``value``. Runs one query."""
        ordered = self.order(queryset)
        after, before = (self._parse_cursor(ordered, name) for name in ("after", "before"))
        backwards = before is not None and after is None
        if start := after or before:
            pk, value = start
            beyond = "lt" if self._is_descending != backwards else "gt"
            tie = Q(sort_value=value, **{"pk__gt" if backwards else "pk__lt": pk})
            ordered = ordered.filter(Q(**{f"sort_value__{beyond}": value}) | tie)
        ordered = ordered.reverse() if backwards else ordered
        keys = list(ordered.values_list("pk", "sort_value")[: size + 1])
        has_more, keys = len(keys) > size, keys[:size]
        if not keys:
            return KeysetPage([])
        if backwards:
            keys.reverse()
        has_before, has_after = (has_more, True) if backwards else (start is not None, has_more)
        return KeysetPage(
            [pk for pk, _ in keys],
            before_url=self._build_page_url("before", keys[0]) if has_before else "",
            after_url=self._build_page_url("after", keys[-1]) if has_after else "",
        )

    def _parse_cursor(self, ordered: QuerySet[Any], name: str) -> tuple[int, Any] | None:
        """Return the cursor's ID and sort value, or None if it is missing or invalid."""
        pk, separator, value = self._request.GET.get(name, "").partition(_CURSOR_SEPARATOR)
        field = ordered.query.annotations["sort_value"].output_field
        try:
            return (_ID_FIELD.clean(pk), _parse_value(field, value)) if separator else None
        except forms.ValidationError, ValueError, OverflowError:
            return None

    def _build_page_url(self, name: str, key: tuple[int, Any]) -> str:
        # The cursor includes the value, so the page stays in place when that row changes.
        return build_list_url(self._request, **{name: f"{key[0]}{_CURSOR_SEPARATOR}{key[1]}"})


def _parse_value(field: object, text: str) -> Any:
    if isinstance(field, IntegerField):
        return _ID_FIELD.clean(text)
    if isinstance(field, DateTimeField):
        return datetime.fromisoformat(text).astimezone(UTC)
    return forms.CharField(required=False, strip=False).clean(text)


def _select_in_order(queryset: QuerySet[Any], ids: Sequence[int]) -> QuerySet[Any]:
    position = Func(
        Cast(Value(list(ids)), ArrayField(BigIntegerField())), F("pk"),
        function="array_position", output_field=IntegerField(),
    )  # fmt: skip
    return queryset.filter(pk__in=ids).order_by(position)
