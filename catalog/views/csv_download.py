"""CSV downloads. Each starts with a byte order mark, without which Excel does not read UTF-8."""

from codecs import BOM_UTF8
from collections.abc import Iterator
from http import HTTPStatus
from itertools import chain

from django import forms
from django.http import HttpResponse, StreamingHttpResponse
from django.utils import timezone

from catalog.views.sorting import Sorting


def download_csv(name: str, content: bytes) -> HttpResponse:
    """Return a download named ``<name>.csv``."""
    return HttpResponse(BOM_UTF8 + content, headers=_get_headers(name))


def stream_csv(name: str, lines: Iterator[str]) -> StreamingHttpResponse:
    """Return a download named ``<name>-<today>.csv``."""
    headers = _get_headers(f"{name}-{timezone.localdate():%Y-%m-%d}")
    return StreamingHttpResponse(chain([BOM_UTF8], lines), headers=headers)


def _get_headers(name: str) -> dict[str, str]:
    return {
        "Content-Type": "text/csv; charset=utf-8",
        "Content-Disposition": f'attachment; filename="{name}.csv"',
    }


def reject_invalid_query(form: forms.Form, sorting: Sorting | None = None) -> HttpResponse | None:
    """Return a 422 response with the errors in the query parameters, or None if there are none."""
    errors = form.errors.as_text() or (sorting.error if sorting else "")
    if not errors:
        return None
    return HttpResponse(
        errors, status=HTTPStatus.UNPROCESSABLE_ENTITY, content_type="text/plain; charset=utf-8"
    )
