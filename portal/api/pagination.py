"""Keyset pagination: constant cost at any depth, and stable while rows are being added."""

import base64
import binascii
import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from django.db.models import QuerySet
from rest_framework.exceptions import ValidationError
from rest_framework.pagination import BasePagination
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.utils.urls import replace_query_param

from common.public_url import build_public_url

if TYPE_CHECKING:
    from rest_framework.views import APIView  # Avoids a circular import through the settings.

DEFAULT_PAGE_SIZE: Final = 50
MAX_PAGE_SIZE: Final = 200

_CURSOR_PATTERN: Final = re.compile(r"([ab])([0-9]{1,19})")
_SIZE_PATTERN: Final = re.compile(r"[0-9]{1,4}")
_MAX_KEY: Final = 2**63 - 1


class CursorPagination(BasePagination):
    """Paginate by primary key, newest first, as ``{next, previous, results}``.

    The opaque cursor encodes a key and whether the page starts before or after it.
    """

    def paginate_queryset(  # type: ignore[override]  # narrower than the stubs
        self, queryset: QuerySet[Any, Any], request: Request, view: "APIView | None" = None
    ) -> list[Any]:
        """Return one page in one query. Requires a queryset, not a list.

        Raises:
            ValidationError: The cursor or page size is invalid.
        """
        return self.paginate_fetched(partial(_fetch_from_queryset, queryset), request)

    def paginate_fetched(
        self, fetch: Callable[[str, int | None, int], list[Any]], request: Request
    ) -> list[Any]:
        """Return one page of the rows from ``fetch(direction, start, limit)``.

        Raises:
            ValidationError: The cursor or page size is invalid.
        """
        self._url = build_public_url(request)
        size = _parse_page_size(request.query_params.get("page_size"))
        direction, start = _decode_cursor(request.query_params.get("cursor"))
        rows = fetch(direction, start, size + 1)
        has_more, rows = len(rows) > size, rows[:size]
        if direction == "a":
            rows.reverse()
        self._set_links(rows, direction=direction, has_cursor=start is not None, has_more=has_more)
        return rows

    def _set_links(
        self, rows: list[Any], *, direction: str, has_cursor: bool, has_more: bool
    ) -> None:
        older = has_more if direction == "b" else has_cursor
        newer = has_cursor if direction == "b" else has_more
        self._next = self._build_link("b", rows[-1]) if rows and older else None
        self._previous = self._build_link("a", rows[0]) if rows and newer else None

    def _build_link(self, direction: str, row: Any) -> str:
        cursor = (
            base64.urlsafe_b64encode(f"{direction}{_get_key(row)}".encode()).rstrip(b"=").decode()
        )
        return replace_query_param(self._url, "cursor", cursor)

    def get_paginated_response(self, data: Any) -> Response:
        return Response(self.page(data))

    def page(self, results: Any) -> dict[str, Any]:
        """Return the response body with links to the next and previous pages."""
        return {"next": self._next, "previous": self._previous, "results": results}

    def get_paginated_response_schema(self, schema: Mapping[str, Any]) -> dict[str, Any]:
        link = {"type": ["string", "null"], "format": "uri"}
        return {
            "type": "object",
            "required": ["next", "previous", "results"],
            "properties": {"next": link, "previous": link, "results": schema},
        }

    def get_schema_operation_parameters(self, view: "APIView") -> list[dict[str, Any]]:
        return [
            {
                "name": "cursor",
                "in": "query",
                "required": False,
                "description": "The pagination cursor, from the `next` or `previous` link of another page.",
                "schema": {"type": "string"},
            },
            {
                "name": "page_size",
                "in": "query",
                "required": False,
                "description": f"The number of results per page (default: {DEFAULT_PAGE_SIZE}).",
                "schema": {"type": "integer", "minimum": 1, "maximum": MAX_PAGE_SIZE},
            },
        ]


def _fetch_from_queryset(
    queryset: QuerySet[Any, Any], direction: str, start: int | None, limit: int
) -> list[Any]:
    if direction == "a":
        return list(queryset.filter(pk__gt=start).order_by("pk")[:limit])
    older = queryset if start is None else queryset.filter(pk__lt=start)
    return list(older.order_by("-pk")[:limit])


def _get_key(row: Any) -> int:
    return row[0] if isinstance(row, tuple) else int(row.pk)


def _parse_page_size(value: str | None) -> int:
    if value is None:
        return DEFAULT_PAGE_SIZE
    match = _SIZE_PATTERN.fullmatch(value)
    if match is None or not 1 <= int(value) <= MAX_PAGE_SIZE:
        raise ValidationError({"page_size": [f"Enter an integer from 1 to {MAX_PAGE_SIZE}."]})
    return int(value)


def _decode_cursor(cursor: str | None) -> tuple[str, int | None]:
    if cursor is None:
        return "b", None
    try:
        decoded = base64.b64decode(cursor + "=" * (-len(cursor) % 4), altchars=b"-_", validate=True)
        match = _CURSOR_PATTERN.fullmatch(decoded.decode("ascii"))
    except binascii.Error, ValueError:
        match = None
    if match is None or int(match[2]) > _MAX_KEY:
        raise ValidationError(
            {"cursor": ["Invalid cursor. Use the `next` or `previous` link of a page."]}
        )
    return match[1], int(match[2])
