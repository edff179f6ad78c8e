"""Show the warnings about a policy or baseline once it is active, or waits for a second person."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from django.contrib import messages
from django.http import HttpRequest

from catalog.protection.errors import ApprovalRequired


@contextmanager
def show_warnings(request: HttpRequest, warnings: Sequence[str]) -> Iterator[None]:
    try:
        yield
    except ApprovalRequired:
        _add_messages(request, warnings)
        raise
    _add_messages(request, warnings)


def _add_messages(request: HttpRequest, warnings: Sequence[str]) -> None:
    for warning in warnings:
        messages.warning(request, warning)
