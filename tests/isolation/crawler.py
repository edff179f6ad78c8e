"""Requests every route of the URL configuration and reports where the marker appears."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import product
from urllib.parse import unquote

from django.db import transaction
from django.test import Client
from django.urls import URLResolver, get_resolver

from tests.isolation.scenario import MARKER

PARAMETER = re.compile(r"(?:([\w.-]+)/)?(?:[\w.]*)<(?:\w+:)?(\w+)>")
WRITE_METHODS = ("post", "put", "patch", "delete")
BODY = {"reason": "A reason."}


@dataclass(frozen=True)
class Route:
    """One URL pattern and its view."""

    pattern: str
    view: object

    @property
    def methods(self) -> list[str]:
        if hasattr(self.view, "actions"):  # one route of a view set
            return [method for method in ("get", *WRITE_METHODS) if method in self.view.actions]
        view_class = getattr(self.view, "view_class", None)
        if view_class is None:
            return ["get", "post"]
        return [method for method in ("get", *WRITE_METHODS) if hasattr(view_class, method)]

    def urls(self, values: dict[str, list]) -> list[str]:
        """Fill in the parameters. ``values`` is keyed by ``segment/name``, or by ``name`` alone."""
        choices = []
        for segment, name in PARAMETER.findall(self.pattern):
            key = f"{segment}/{name}" if f"{segment}/{name}" in values else name
            assert key in values, f"Add values for {segment}/{name} to test {self.pattern}"
            choices.append(values[key])
        template = re.sub(r"<[^>]+>", "{}", f"/{self.pattern}")
        return [template.format(*combination) for combination in product(*choices)]


def all_routes(patterns=None, prefix="") -> Iterator[Route]:
    for entry in get_resolver().url_patterns if patterns is None else patterns:
        pattern = f"{prefix}{entry.pattern}"
        if isinstance(entry, URLResolver):
            yield from all_routes(entry.url_patterns, pattern)
        else:
            yield Route(pattern, entry.callback)


def find_marker(text: str, *, sent: str = "") -> str:
    """Return the text around the first marker. Values that the caller sent may be echoed."""
    for value in sorted(set(re.findall(rf"[\w.-]*{MARKER}[\w.-]*", sent)), key=len, reverse=True):
        text = re.sub(rf"{re.escape(value)}(?![\w-])", "", text)
    position = text.lower().find(MARKER)
    return " ".join(text[max(position - 100, 0) : position + 60].split()) if position >= 0 else ""


@contextmanager
def rolled_back():
    """Undo a request, as Django's TestCase does, so that each one sees the same data."""
    atomic = transaction.atomic()
    atomic._from_testcase = True  # allows the durable transactions of actions inside
    with atomic:
        yield
        transaction.set_rollback(True)


class Visitor:
    """A signed-in user. Sessions work for both pages and the API."""

    def __init__(self, user):
        self.name = user.username
        # Not loopback, where /metrics is open to the operator's monitoring.
        self.client = Client(raise_request_exception=False, REMOTE_ADDR="192.0.2.1")
        self.client.force_login(user)

    def request(self, method: str, url: str, body=None) -> tuple[int, str]:
        """Return the status, and the headers and body as text."""
        options = {"content_type": "application/json"} if url.startswith("/api/") else {}
        with rolled_back():
            if method == "get":
                response = self.client.get(url)
            else:
                response = getattr(self.client, method)(url, body or BODY, **options)
            content = response.getvalue().decode(errors="replace")
        if "messages" in response.cookies:  # a flash message, shown by the next page
            content += self.client.get("/account/time-zone/").text
        return response.status_code, unquote(f"{dict(response.headers)} {content}")

    def find_leak(self, method: str, url: str, body=None) -> str:
        status, text = self.request(method, url, body)
        context = "server error" if status == 500 else find_marker(text, sent=url)
        return f"{self.name}: {method.upper()} {url}: {context}" if context else ""
