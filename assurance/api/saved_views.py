"""API for saved audit log filters."""

from collections.abc import Callable
from typing import Any, Final

from drf_spectacular.utils import extend_schema
from rest_framework import serializers
from rest_framework.exceptions import NotFound, PermissionDenied, ValidationError
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.log_access import require_log_scope
from assurance.api.strict import RejectUnknownFieldsSerializer
from assurance.log.forms import EventFilter
from assurance.log.query_strings import decode_filter, encode_filter
from assurance.saved_views.actions import (
    PROJECT_REQUIRED_MESSAGE,
    NotViewOwner,
    SavedViewError,
    SharingOption,
    delete_view,
    rename_view,
    replace_view,
    save_view,
)
from assurance.saved_views.models import MAX_NAME_LENGTH, SavedView
from catalog.access.audit_log_readers import AuditScope
from catalog.api.endpoint import BaseApiView

_MAX_BIGINT: Final = 2**63 - 1
_ADMIN_SCOPE: Final = {"x-scope": "admin"}
_FIELDS: Final = ", ".join(f"`{name}`" for name in EventFilter.base_fields)


class SavedViewSerializer(serializers.Serializer[Any]):
    """A saved view. It grants no access: users only see the events that they can already read."""

    id = serializers.IntegerField(source="pk")
    name = serializers.CharField()
    filter = serializers.SerializerMethodField(help_text=f"The filters in use, out of {_FIELDS}.")
    shared_with = serializers.CharField(
        source="project",
        allow_null=True,
        help_text="The project whose auditors can also use the view.",
    )
    owner = serializers.CharField(source="owner.username")
    created_at = serializers.DateTimeField()

    def get_filter(self, view: SavedView) -> dict[str, str]:
        return decode_filter(view.query)


class WantedViewSerializer(RejectUnknownFieldsSerializer):
    """The name, filter and sharing of a saved view."""

    name = serializers.CharField(max_length=MAX_NAME_LENGTH)
    filter = serializers.DictField(
        child=serializers.CharField(max_length=200, allow_blank=True),
        help_text=f"Any of {_FIELDS}, as on the audit log page.",
    )
    share = serializers.BooleanField(
        required=False,
        help_text=(
            "Share the view with the auditors of the project in the filter. If omitted, a "
            "new view is private and a replaced view keeps its sharing."
        ),
    )


class ViewNameSerializer(RejectUnknownFieldsSerializer):
    """The view's new name."""

    name = serializers.CharField(max_length=MAX_NAME_LENGTH)


class SavedViewsView(BaseApiView):
    """``audit/views/``."""

    queryset = SavedView.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="List saved audit log views",
        operation_id="audit_views_list",
        responses={200: SavedViewSerializer(many=True)},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Returns your own views and those shared with projects that you can audit."""
        views = SavedView.objects.for_reader(request.user, require_log_scope(request.user))
        rows = self.paginate_queryset(views.select_related("owner").order_by("-pk")) or []
        return self.get_paginated_response(SavedViewSerializer(rows, many=True).data)

    @extend_schema(
        tags=["audit"],
        summary="Create a saved view",
        operation_id="audit_views_save",
        request=WantedViewSerializer,
        responses={201: SavedViewSerializer},
        extensions=_ADMIN_SCOPE,
    )
    def post(self, request: Request) -> Response:
        """The name must be unique among your views."""
        fields, sharing = _parse_view(request, require_log_scope(request.user))
        share_with = None if isinstance(sharing, SharingOption) else sharing
        view = _run_action(lambda: save_view(**fields, share_with=share_with, by=request.user))
        return Response(SavedViewSerializer(view).data, status=201)


class SavedViewView(BaseApiView):
    """``audit/views/{id}/``."""

    queryset = SavedView.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Get a saved view",
        operation_id="audit_views_read",
        responses={200: SavedViewSerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> Response:
        """Returns one of your own views or a shared view."""
        return Response(SavedViewSerializer(_get_visible_view(request, pk)).data)

    @extend_schema(
        tags=["audit"],
        summary="Replace a saved view",
        operation_id="audit_views_replace",
        request=WantedViewSerializer,
        responses={200: SavedViewSerializer},
        extensions=_ADMIN_SCOPE,
    )
    def put(self, request: Request, pk: int) -> Response:
        """Only the owner can replace a view. If `share` is omitted, sharing is unchanged."""
        view = _get_visible_view(request, pk)
        fields, share_with = _parse_view(request, require_log_scope(request.user))
        replaced = _run_action(
            lambda: replace_view(view, **fields, share_with=share_with, by=request.user)
        )
        return Response(SavedViewSerializer(replaced).data)

    @extend_schema(
        tags=["audit"],
        summary="Rename a saved view",
        operation_id="audit_views_rename",
        request=ViewNameSerializer,
        responses={200: SavedViewSerializer},
        extensions=_ADMIN_SCOPE,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Only the owner can rename a view."""
        view = _get_visible_view(request, pk)
        serializer = ViewNameSerializer(data=request.data)
        serializer.is_valid(raise_exception=True)
        name: str = serializer.validated_data["name"]
        renamed = _run_action(lambda: rename_view(view, name, by=request.user))
        return Response(SavedViewSerializer(renamed).data)

    @extend_schema(
        tags=["audit"],
        summary="Delete a saved view",
        operation_id="audit_views_delete",
        request=None,
        responses={204: None},
        extensions=_ADMIN_SCOPE,
    )
    def delete(self, request: Request, pk: int) -> Response:
        """Only the owner can delete a view."""
        view = _get_visible_view(request, pk)
        _run_action(lambda: delete_view(view, by=request.user))
        return Response(status=204)


def _get_visible_view(request: Request, pk: int) -> SavedView:
    visible = SavedView.objects.for_reader(request.user, require_log_scope(request.user))
    view = visible.select_related("owner").filter(pk=pk).first() if pk <= _MAX_BIGINT else None
    if view is None:
        raise NotFound(f"Saved view {pk} does not exist, or you do not have access to it.")
    return view


def _parse_view(
    request: Request, reach: AuditScope
) -> tuple[dict[str, Any], str | SharingOption | None]:
    """Validate the body and return the view's fields and sharing target."""
    serializer = WantedViewSerializer(data=request.data)
    serializer.is_valid(raise_exception=True)
    fields = serializer.validated_data
    if unknown := sorted(set(fields["filter"]) - set(EventFilter.base_fields)):
        raise ValidationError({"filter": [f"Unknown filter {name:.40}." for name in unknown]})
    form = EventFilter(reach, fields["filter"])
    if not form.is_valid():
        errors = [
            f"{name}: {' '.join(map(str, field_errors))}"
            for name, field_errors in form.errors.items()
        ]
        raise ValidationError({"filter": errors})
    project: str = form.cleaned_data["project"]
    if fields.get("share") and not project:
        raise ValidationError({"share": [PROJECT_REQUIRED_MESSAGE]})
    sharing = (
        (project if fields["share"] else None) if "share" in fields else SharingOption.UNCHANGED
    )
    return {"name": fields["name"], "query": encode_filter(fields["filter"])}, sharing


def _run_action[T](action: Callable[[], T]) -> T:
    try:
        return action()
    except NotViewOwner as error:
        raise PermissionDenied(str(error)) from error
    except SavedViewError as error:
        raise ValidationError({error.field: [str(error)]}) from error
