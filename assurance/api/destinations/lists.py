"""API to list, create, update and delete streaming destinations."""

from drf_spectacular.utils import extend_schema
from rest_framework.generics import GenericAPIView
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.destinations.rules import (
    TO_CHANGE,
    asked_for,
    changeable,
    done,
    ensure_may_change,
    ensure_may_look,
    shown,
    visible,
)
from assurance.api.destinations.shapes import (
    DestinationChangesSerializer,
    DestinationSerializer,
    NewDestinationSerializer,
)
from assurance.destinations.actions.change import change_destination
from assurance.destinations.actions.create import create_destination
from assurance.destinations.actions.remove import remove_destination
from audit.streaming.models import Destination
from audit.streaming.wanted import Wanted


class DestinationsView(GenericAPIView[Destination]):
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
        ensure_may_look(request)
        rows = self.paginate_queryset(Destination.objects.order_by("-pk")) or []
        return self.get_paginated_response(shown(rows))

    @extend_schema(
        tags=["audit"],
        summary="Create a streaming destination",
        operation_id="audit_destinations_create",
        request=NewDestinationSerializer,
        responses={201: DestinationSerializer},
        extensions=TO_CHANGE,
    )
    def post(self, request: Request) -> Response:
        """Requires administrator access. Streaming starts within a second."""
        ensure_may_change(request)
        payload = asked_for(NewDestinationSerializer, request)
        from_now = payload.pop("start", "") == "now"
        config = Wanted(name=payload["name"], kind=payload["kind"]).with_changes(dict(payload))
        destination = done(lambda: create_destination(config, from_now=from_now, by=request.user))
        return Response(shown([destination])[0], status=201)


class DestinationView(GenericAPIView[Destination]):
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
        return Response(shown([visible(request, pk)])[0])

    @extend_schema(
        tags=["audit"],
        summary="Update a destination",
        operation_id="audit_destinations_change",
        request=DestinationChangesSerializer,
        responses={200: DestinationSerializer},
        extensions=TO_CHANGE,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Pending events are sent immediately with the new configuration."""
        destination = changeable(request, pk)
        changes = dict(asked_for(DestinationChangesSerializer, request))
        changed = done(lambda: change_destination(destination.pk, changes, by=request.user))
        return Response(shown([changed])[0])

    @extend_schema(
        tags=["audit"],
        summary="Delete a destination",
        operation_id="audit_destinations_remove",
        request=None,
        responses={204: None},
        extensions=TO_CHANGE,
    )
    def delete(self, request: Request, pk: int) -> Response:
        """Discards the delivery position. Events that were already delivered are not affected."""
        destination = changeable(request, pk)
        done(lambda: remove_destination(destination.pk, by=request.user))
        return Response(status=204)
