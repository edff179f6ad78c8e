"""The base class for view sets, and the decorators that declare their operations."""

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, ClassVar

from django.core.exceptions import ImproperlyConfigured
from django.http.response import HttpResponseBase
from drf_spectacular.utils import OpenApiParameter
from rest_framework.serializers import Serializer
from rest_framework.status import HTTP_204_NO_CONTENT
from rest_framework.viewsets import ViewSetMixin

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.models import TokenScope as Scope

type Handler = Callable[..., HttpResponseBase]

# DRF assigns these at run time, which would replace a handler of the same name.
_DRF_ATTRIBUTES = ("action", "description", "detail", "headers", "name", "request", "response")


@dataclass(frozen=True)
class Operation:
    """The declaration of a handler. The handler's docstring is its description.

    Attributes:
        summary: a one-line title.
        name: the operation ID, if it is not ``<operation_prefix>_<handler name>``.
        tag: the section of the API reference, if it is not the view set's.
        scope: the token scope of a write, if it is not the view set's ``required_scope``.
        body: the request serializer, if any.
        response: the response serializer, if it is not the view set's ``serializer_class``.
        media_type: the media type of a response that is not JSON.
        status: the success status code.
        other_statuses: descriptions of further success codes with the same response body.
    """

    method: ClassVar[str]

    summary: str
    _: KW_ONLY
    name: str | None = None
    tag: str | None = None
    scope: Scope | None = None
    body: Any = None
    response: Any = None
    media_type: str | None = None
    status: int = 200
    other_statuses: dict[int, str] | None = None
    parameters: Sequence[OpenApiParameter | type[Serializer[Any]]] = ()

    def __call__[HandlerT: Handler](self, handler: HandlerT) -> HandlerT:
        vars(handler)["operation"] = self
        return handler


class Get(Operation):
    """Declares a handler of GET and HEAD requests. Reads always require the ``read`` scope."""

    method = "get"


class Post(Operation):
    """Declares a handler of POST requests."""

    method = "post"


class Put(Operation):
    """Declares a handler of PUT requests."""

    method = "put"


class Patch(Operation):
    """Declares a handler of PATCH requests."""

    method = "patch"


class Delete(Operation):
    """Declares a handler of DELETE requests."""

    method = "delete"


class BaseViewSet(ViewSetMixin, BaseApiView):
    """The operations of one resource. Writes require the ``admin`` scope unless they declare another.

    Attributes:
        tag: the section of the API reference.
        operation_prefix: the start of the operation IDs (default: the tag, with underscores).
        serializer_class: the default response. drf-spectacular describes the response of a
            handler named ``list`` as a page, so other handlers need another name.
    """

    tag: ClassVar[str]
    operation_prefix: ClassVar[str | None] = None
    required_scope = Scope.ADMIN  # takes precedence over the scope of a second base class

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        for name in cls.http_method_names:
            if name != "options" and hasattr(cls, name):
                # DRF would call it for this method on every route of the view set.
                raise ImproperlyConfigured(f"{cls.__name__}.{name} is named after an HTTP method.")
        for name, attribute in vars(cls).items():
            if isinstance(getattr(attribute, "operation", None), Operation):
                cls._add_to_schema(name, attribute)

    @classmethod
    def as_route(cls, *handler_names: str) -> Handler:
        """Return the view of a URL. Each handler serves the HTTP method that it declares.

        Raises:
            ImproperlyConfigured: two handlers have the same method, or writes differ in scope.
        """
        actions: dict[str, Any] = {}
        write_scopes = set()
        for name in handler_names:
            operation: Operation = vars(cls)[name].operation
            if operation.method in actions:
                raise ImproperlyConfigured(f"{cls.__name__}.{name} repeats a method of its route.")
            actions[operation.method] = name
            if not isinstance(operation, Get):
                write_scopes.add(cls._get_scope(operation))
        if not write_scopes:
            return cls.as_view(actions)
        if len(write_scopes) > 1:
            raise ImproperlyConfigured(f"The writes of a {cls.__name__} route differ in scope.")
        return cls.as_view(actions, required_scope=write_scopes.pop())

    @classmethod
    def _add_to_schema(cls, name: str, handler: Any) -> None:
        is_inherited = any(hasattr(base, name) for base in cls.__bases__)
        if is_inherited or name in _DRF_ATTRIBUTES:
            raise ImproperlyConfigured(f"{cls.__name__}.{name} hides an attribute of the view.")
        operation: Operation = handler.operation
        prefix = cls.operation_prefix or cls.tag.replace(" ", "_").replace("-", "_")
        describe = api_operation(
            operation.tag or cls.tag,
            operation.summary,
            name=operation.name or f"{prefix}_{name}",
            body=operation.body,
            response=cls._get_response(name, operation),
            media_type=operation.media_type,
            status=operation.status,
            other_statuses=operation.other_statuses,
            parameters=operation.parameters,
            scope=cls._get_scope(operation),
        )
        describe(handler)

    @classmethod
    def _get_scope(cls, operation: Operation) -> Scope:
        if isinstance(operation, Get):
            return Scope.READ
        return operation.scope or cls.required_scope

    @classmethod
    def _get_response(cls, name: str, operation: Operation) -> Any:
        if operation.response is not None or operation.status == HTTP_204_NO_CONTENT:
            return operation.response
        if cls.serializer_class is None:
            raise ImproperlyConfigured(f"{cls.__name__}.{name} declares no response.")
        if name == "list":
            return cls.serializer_class(many=True)
        return cls.serializer_class
