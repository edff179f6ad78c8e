"""Responses for the CSV export of a list."""

from collections.abc import Iterator
from http import HTTPStatus

from django import forms
from django.http import HttpResponse, StreamingHttpResponse
from django.utils import timezone

from catalog.views.sorting import Sorting


def stream_csv(name: str, lines: Iterator[str]) -> StreamingHttpResponse:
    """Return a download named ``<name>-<today>.csv``."""
    filename = f"{name}-{timezone.localdate():%Y-%m-%d}.csv"
    return StreamingHttpResponse(
        lines,
        content_type="text/csv; charset=utf-8",
        headers={"Content-Disposition": f'attachment; filename="{filename}"'},
    )


def reject_invalid_query(form: forms.Form, sorting: Sorting | None = None) -> HttpResponse | None:
    """Return a 422 response with the errors in the query parameters, or None if there are none."""
    errors = form.errors.as_text() or (sorting.error if sorting else "")
    if not errors:
        return None
    return HttpResponse(
        errors, status=HTTPStatus.UNPROCESSABLE_ENTITY, content_type="text/plain; charset=utf-8"
    )
