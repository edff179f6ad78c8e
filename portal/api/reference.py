"""Serve the OpenAPI document and an API reference page that needs no JavaScript."""

import hashlib
import json
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import condition, require_safe

from portal.api.example import example_of, resolved, type_of
from portal.api.openapi import whole_schema
from portal.api.problems import problems
from portal.api.renderers import dumps

_SHOWN_PARAMETERS: Final = frozenset({"path", "query"})


@dataclass(frozen=True)
class Field:
    """A parameter or request body field."""

    name: str
    type: str
    required: bool
    description: str


@dataclass(frozen=True)
class Call:
    """An API operation as shown on the reference page."""

    id: str
    method: str
    path: str
    summary: str
    description: str
    scope: str
    parameters: list[Field]
    body: list[Field]
    media_types: list[str]
    body_example: str
    answers: list[tuple[str, str, str]]
    """``(status, description, example)`` for each successful response."""


def _etag(_request: HttpRequest) -> str:
    return f'"{hashlib.sha256(_document()).hexdigest()[:32]}"'


@cache
def _document() -> bytes:
    return dumps(whole_schema())


@require_safe
@condition(etag_func=_etag)
def schema(_request: HttpRequest) -> HttpResponse:
    """Serve the OpenAPI 3.1 document."""
    return HttpResponse(_document(), content_type="application/json")


@require_safe
def docs(request: HttpRequest) -> HttpResponse:
    """Render the API reference page."""
    return render(request, "api/reference.html", {"nouns": calls_by_noun(), "problems": problems()})


@cache
def calls_by_noun() -> list[tuple[str, list[Call]]]:
    """Return the operations grouped by tag, with the tags in alphabetical order."""
    document = whole_schema()
    components = document.get("components", {}).get("schemas", {})
    by_tag: dict[str, list[Call]] = defaultdict(list)
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            by_tag[operation["tags"][0]].append(_call(method, path, operation, components))
    return sorted(by_tag.items())


def _call(
    method: str, path: str, operation: Mapping[str, Any], components: Mapping[str, Any]
) -> Call:
    content = operation.get("requestBody", {}).get("content", {})
    media: Mapping[str, Any] = next(iter(content.values()), {})
    body = media.get("schema", {})
    return Call(
        id=operation["operationId"],
        method=method.upper(),
        path=path,
        summary=operation.get("summary", ""),
        description=operation.get("description", "").replace("``", ""),
        scope=operation.get("x-scope", ""),
        parameters=[
            Field(
                parameter["name"],
                type_of(parameter.get("schema", {}), components),
                parameter.get("required", False),
                parameter.get("description", ""),
            )
            for parameter in operation.get("parameters", [])
            if parameter["in"] in _SHOWN_PARAMETERS
        ],
        body=list(_fields(body, components)),
        media_types=list(content),
        body_example=_shown(example_of(body, components)) if body else "",
        answers=[
            (status, response.get("description", ""), _answer_example(response, components))
            for status, response in operation["responses"].items()
            if status.startswith("2") or status == "304"
        ],
    )


def _fields(body: Mapping[str, Any], components: Mapping[str, Any]) -> Iterator[Field]:
    body_schema = resolved(body, components) if body else {}
    for name, property_schema in body_schema.get("properties", {}).items():
        yield Field(
            name,
            type_of(property_schema, components),
            name in body_schema.get("required", []),
            property_schema.get(
                "description", resolved(property_schema, components).get("description", "")
            ),
        )


def _answer_example(response: Mapping[str, Any], components: Mapping[str, Any]) -> str:
    for media in response.get("content", {}).values():
        return _shown(example_of(media.get("schema", {}), components))
    return ""


def _shown(example: Any) -> str:
    return json.dumps(example, indent=2)
