"""Decorators that describe API operations in the OpenAPI document."""

from collections.abc import Callable, Sequence
from typing import Any

from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework.serializers import Serializer

from catalog.models import TokenScope as Scope


def api_operation[ViewT: Callable[..., Any]](  # noqa: PLR0913 -- mostly optional keyword arguments
    tag: str,
    summary: str,
    *,
    name: str,
    body: Any = None,
    response: Any = None,
    media_type: str | None = None,
    status: int = 200,
    other_statuses: dict[int, str] | None = None,
    parameters: Sequence[OpenApiParameter | type[Serializer[Any]]] = (),
    scope: Scope | None = None,
) -> Callable[[ViewT], ViewT]:
    """Describe one API operation.

    Args:
        tag: the section of the API reference.
        summary: a one-line title. The method's docstring is the description.
        name: the unique operation ID.
        body: the request serializer, if any.
        response: the response serializer, if any. ``many=True`` means a paginated list.
        media_type: the media type of a response that is not JSON.
        status: the success status code.
        other_statuses: descriptions of further success codes with the same response body.
        scope: the required token scope (default: ``read``).
    """
    responses: dict[Any, OpenApiResponse] = {}
    if media_type:
        responses[status, media_type] = _build_response(response, "")
    else:
        responses[status] = _build_response(response, "")
    responses |= {
        code: _build_response(response, description)
        for code, description in (other_statuses or {}).items()
    }
    return extend_schema(
        tags=[tag],
        summary=summary,
        operation_id=name,
        request=body,
        responses=responses,
        parameters=list(parameters),
        extensions={"x-scope": str(scope or Scope.READ)},
    )


def _build_response(response: Any, description: str) -> OpenApiResponse:
    return OpenApiResponse(
        response=response, description=description or ("Success." if response is None else "")
    )


def query_parameter(name: str, kind: type | OpenApiTypes, description: str) -> OpenApiParameter:
    """Describe one query parameter."""
    return OpenApiParameter(name, kind, OpenApiParameter.QUERY, description=description)
