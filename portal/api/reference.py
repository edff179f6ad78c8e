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

from portal.api.example import build_example, describe_type, resolve_schema
from portal.api.openapi import load_schema
from portal.api.problems import list_error_codes
from portal.api.renderers import dumps

_DOCUMENTED_LOCATIONS: Final = frozenset({"path", "query"})


@dataclass(frozen=True)
class Field:
    """A parameter or request body field."""

    name: str
    type: str
    required: bool
    description: str


@dataclass(frozen=True)
class Operation:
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
    responses: list[tuple[str, str, str]]
    """``(status, description, example)`` for each successful response."""


def _compute_etag(_request: HttpRequest) -> str:
    return f'"{hashlib.sha256(_serialize_schema()).hexdigest()[:32]}"'


@cache
def _serialize_schema() -> bytes:
    return dumps(load_schema())


@require_safe
@condition(etag_func=_compute_etag)
def schema_view(_request: HttpRequest) -> HttpResponse:
    """Serve the OpenAPI 3.1 document."""
    return HttpResponse(_serialize_schema(), content_type="application/json")


@require_safe
def reference_view(request: HttpRequest) -> HttpResponse:
    """Render the API reference page."""
    return render(
        request,
        "portal/api/reference.html",
        {"nouns": group_operations_by_tag(), "problems": list_error_codes()},
    )


@cache
def group_operations_by_tag() -> list[tuple[str, list[Operation]]]:
    """Return the operations grouped by tag, with the tags in alphabetical order."""
    document = load_schema()
    components = document.get("components", {}).get("schemas", {})
    by_tag: dict[str, list[Operation]] = defaultdict(list)
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            by_tag[operation["tags"][0]].append(
                _build_operation(method, path, operation, components)
            )
    return sorted(by_tag.items())


def _build_operation(
    method: str, path: str, operation: Mapping[str, Any], components: Mapping[str, Any]
) -> Operation:
    content = operation.get("requestBody", {}).get("content", {})
    media: Mapping[str, Any] = next(iter(content.values()), {})
    body = media.get("schema", {})
    return Operation(
        id=operation["operationId"],
        method=method.upper(),
        path=path,
        summary=operation.get("summary", ""),
        description=operation.get("description", "").replace("``", ""),
        scope=operation.get("x-scope", ""),
        parameters=[
            Field(
                parameter["name"],
                describe_type(parameter.get("schema", {}), components),
                parameter.get("required", False),
                parameter.get("description", ""),
            )
            for parameter in operation.get("parameters", [])
            if parameter["in"] in _DOCUMENTED_LOCATIONS
        ],
        body=list(_get_body_fields(body, components)),
        media_types=list(content),
        body_example=_format_json(build_example(body, components)) if body else "",
        responses=[
            (
                status,
                response.get("description", ""),
                _format_response_example(response, components),
            )
            for status, response in operation["responses"].items()
            if status.startswith("2") or status == "304"
        ],
    )


def _get_body_fields(body: Mapping[str, Any], components: Mapping[str, Any]) -> Iterator[Field]:
    body_schema = resolve_schema(body, components) if body else {}
    for name, property_schema in body_schema.get("properties", {}).items():
        yield Field(
            name,
            describe_type(property_schema, components),
            name in body_schema.get("required", []),
            property_schema.get(
                "description", resolve_schema(property_schema, components).get("description", "")
            ),
        )


def _format_response_example(response: Mapping[str, Any], components: Mapping[str, Any]) -> str:
    for media in response.get("content", {}).values():
        return _format_json(build_example(media.get("schema", {}), components))
    return ""


def _format_json(example: Any) -> str:
    return json.dumps(example, indent=2)
