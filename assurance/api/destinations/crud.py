"""API to list, create, update and delete streaming destinations."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.destinations.helpers import (
    ADMIN_SCOPE,
    get_editable_destination,
    get_visible_destination,
    require_destination_editor,
    require_destination_viewer,
    run_streaming_action,
    serialize_destinations,
    validate_payload,
)
from assurance.api.destinations.serializers import (
    DestinationChangesSerializer,
    DestinationSerializer,
    NewDestinationSerializer,
)
from assurance.destinations.actions.create import create_destination
from assurance.destinations.actions.remove import remove_destination
from assurance.destinations.actions.update import update_destination
from audit.streaming.models import Destination
from audit.streaming.spec import DestinationSpec
from catalog.api.endpoint import BaseApiView


class DestinationsView(BaseApiView):
    """``audit/destinations/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="List streaming destinations",
        operation_id="audit_destinations_list",
        responses={200: DestinationSerializer(many=True)},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Includes each destination's lag. Requires ``view_whole_audit``."""
        require_destination_viewer(request)
        rows = self.paginate_queryset(Destination.objects.order_by("-pk")) or []
        return self.get_paginated_response(serialize_destinations(rows))

    @extend_schema(
        tags=["audit"],
        summary="Create a streaming destination",
        operation_id="audit_destinations_create",
        request=NewDestinationSerializer,
        responses={201: DestinationSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request) -> Response:
        """Requires administrator access. Streaming starts within a second."""
        require_destination_editor(request)
        payload = validate_payload(NewDestinationSerializer, request)
        from_now = payload.pop("start", "") == "now"
        config = DestinationSpec(name=payload["name"], kind=payload["kind"]).with_changes(
            dict(payload)
        )
        destination = run_streaming_action(
            lambda: create_destination(config, from_now=from_now, by=request.user)
        )
        return Response(serialize_destinations([destination])[0], status=201)


class DestinationView(BaseApiView):
    """``audit/destinations/{id}/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Get a destination",
        operation_id="audit_destinations_read",
        responses={200: DestinationSerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes the destination's status and lag."""
        return Response(serialize_destinations([get_visible_destination(request, pk)])[0])

    @extend_schema(
        tags=["audit"],
        summary="Update a destination",
        operation_id="audit_destinations_change",
        request=DestinationChangesSerializer,
        responses={200: DestinationSerializer},
        extensions=ADMIN_SCOPE,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Pending events are sent immediately with the new configuration."""
        destination = get_editable_destination(request, pk)
        changes = dict(validate_payload(DestinationChangesSerializer, request))
        changed = run_streaming_action(
            lambda: update_destination(destination.pk, changes, by=request.user)
        )
        return Response(serialize_destinations([changed])[0])

    @extend_schema(
        tags=["audit"],
        summary="Delete a destination",
        operation_id="audit_destinations_remove",
        request=None,
        responses={204: None},
        extensions=ADMIN_SCOPE,
    )
    def delete(self, request: Request, pk: int) -> Response:
        """Discards the delivery position. Events that were already delivered are not affected."""
        destination = get_editable_destination(request, pk)
        run_streaming_action(lambda: remove_destination(destination.pk, by=request.user))
        return Response(status=204)
