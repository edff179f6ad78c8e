"""The base view for the REST API of all apps."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from functools import cache
from typing import Any

from django import forms
from django.db.models import Model, QuerySet
from django.http import HttpResponse
from rest_framework import serializers
from rest_framework.generics import GenericAPIView
from rest_framework.request import Request
from rest_framework.response import Response

from audit.days import PeriodFilterForm
from catalog.access.visible_project import find_visible_project
from catalog.api.authentication import get_expiry_headers
from catalog.api.json_list import PageFetcher
from catalog.api.naive_timestamps import add_interpreted_timestamps, find_naive_timestamps
from catalog.errors import NotFound
from catalog.models import ApiToken, Environment, Project, User
from catalog.models import TokenScope as Scope
from catalog.models.project import find_environment


class BaseApiView(GenericAPIView[Any]):
    """Base class for API views. Reads start from ``visible_to(caller)``, and each write calls one action.

    Attributes:
        required_scope: the token scope needed for write requests.
        filter_form_class: a form of query parameters that the view reads, besides those of
            ``filterset_class``. The OpenAPI document lists the fields of both.
    """

    required_scope: Scope = Scope.ADMIN
    filter_form_class: type[forms.Form] | None = None
    request: Request
    _assumed_utc: Mapping[str, datetime] = {}

    @property
    def caller(self) -> User:
        """The authenticated user."""
        user = self.request.user
        if not isinstance(user, User):
            raise TypeError("This view requires an authenticated user.")
        return user

    def get_environment(self, slug: str, name: str) -> Environment:
        """Return the environment, or raise ``NotFound`` if it does not exist or is not visible."""
        project = find_visible_project(slug, caller=self.caller)
        environment = find_environment(project, name) if project else None
        if environment is None:
            raise NotFound(f"There is no environment {slug}/{name} that you have access to.")
        return environment

    def validate_body(
        self, serializer: type[serializers.Serializer[Any]], *, partial: bool = False
    ) -> dict[str, Any]:
        """Return the validated request body.

        Raises:
            ValidationError: with the errors of each field.
        """
        data = self.request.data
        if not partial:
            with suppress(serializers.ValidationError):
                fields = dict(_get_shared_serializer(serializer).run_validation(data))
                self._assumed_utc = find_naive_timestamps(_get_shared_serializer(serializer), data)
                return fields
        # Validate again with a new instance to get DRF's standard error response.
        instance = serializer(data=data, partial=partial)
        instance.is_valid(raise_exception=True)
        self._assumed_utc = find_naive_timestamps(instance, data)
        return dict(instance.validated_data)

    def finalize_response(self, request: Request, response: Any, *args: Any, **kwargs: Any) -> Any:
        """Report how timestamps without a time zone were interpreted, and what expires soon."""
        add_interpreted_timestamps(response, self._assumed_utc)
        token = getattr(request, "_auth", None)  # `auth` would repeat a failed authentication
        if isinstance(token, ApiToken):
            for name, value in get_expiry_headers(token).items():
                response[name] = value
        return super().finalize_response(request, response, *args, **kwargs)

    def get_project(self, slug: str) -> Project:
        """Return the project, or raise ``NotFound`` if it does not exist or is not visible."""
        project = find_visible_project(slug, caller=self.caller)
        if project is None:
            raise NotFound(f"There is no project {slug} that you have access to.")
        return project

    def list_response(
        self, queryset: QuerySet[Any, Any], serializer_class: type[serializers.Serializer[Any]]
    ) -> Response:
        """Filter, paginate and serialize the queryset."""
        rows: Sequence[Any] = self.paginate_queryset(self.filter_queryset(queryset)) or []
        return self.get_paginated_response(serializer_class(rows, many=True).data)

    def raw_json_response(self, document: str, status: int = 200) -> HttpResponse:
        """Return a response for JSON that the database has already serialized."""
        return HttpResponse(document, status=status, content_type="application/json")

    def raw_list_response(self, fetch: PageFetcher) -> HttpResponse:
        """Return a paginated response for rows that the database serializes as JSON."""
        paginator: Any = self.paginator
        rows = paginator.paginate_fetched(fetch, self.request)
        if self.filter_form_class and issubclass(self.filter_form_class, PeriodFilterForm):
            self.headers.update(self.filter_form_class.parse_period(self.request.GET).headers)
        renderer: Any = self.renderer_classes[0]()
        envelope: bytes = renderer.render(paginator.page([]))
        results = ",".join(document for _, document in rows).encode()
        return HttpResponse(
            envelope.removesuffix(b"]}") + results + b"]}", content_type="application/json"
        )


@cache
def _get_shared_serializer(
    serializer: type[serializers.Serializer[Any]],
) -> serializers.Serializer[Any]:
    """Return a shared instance for validation only, because creating a serializer copies all its fields."""
    return serializer()


def get_or_not_found[ModelT: Model](queryset: QuerySet[ModelT, Any], label: str) -> ModelT:
    """Return the first row, or raise ``NotFound``. ``label`` completes the message: "no team web"."""
    row: ModelT | None = queryset.first()
    if row is None:
        raise NotFound(f"There is {label} that you have access to.")
    return row
