"""API actions on a streaming destination: pause, resume, test and replay."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.destinations.helpers import (
    ADMIN_SCOPE,
    get_editable_destination,
    run_streaming_action,
    serialize_destinations,
    validate_payload,
)
from assurance.api.destinations.serializers import (
    DestinationSerializer,
    PauseSerializer,
    ReplaySerializer,
)
from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.replay import replay_destination
from assurance.destinations.actions.request_test import request_test_event
from assurance.destinations.actions.resume import resume_destination
from audit.streaming.models import Destination
from catalog.api.endpoint import BaseApiView


class DestinationPauseView(BaseApiView):
    """``audit/destinations/{id}/pause/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Pause a destination",
        operation_id="audit_destinations_pause",
        request=PauseSerializer,
        responses={200: DestinationSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Events recorded while the destination is paused are sent when it resumes."""
        destination = get_editable_destination(request, pk)
        reason = validate_payload(PauseSerializer, request)["why"]
        return Response(
            serialize_destinations(
                [
                    run_streaming_action(
                        lambda: pause_destination(destination.pk, why=reason, by=request.user)
                    )
                ]
            )[0]
        )


class DestinationResumeView(BaseApiView):
    """``audit/destinations/{id}/resume/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Resume a destination",
        operation_id="audit_destinations_resume",
        request=None,
        responses={200: DestinationSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Streaming continues immediately from where it stopped."""
        destination = get_editable_destination(request, pk)
        return Response(
            serialize_destinations(
                [run_streaming_action(lambda: resume_destination(destination.pk, by=request.user))]
            )[0]
        )


class DestinationReplayView(BaseApiView):
    """``audit/destinations/{id}/replay/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Replay events to a destination",
        operation_id="audit_destinations_replay",
        request=ReplaySerializer,
        responses={202: DestinationSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Starts at an entry that was already sent. Replayed records keep their original IDs."""
        destination = get_editable_destination(request, pk)
        index = validate_payload(ReplaySerializer, request)["from_index"]
        replayed = run_streaming_action(
            lambda: replay_destination(destination.pk, from_index=index, by=request.user)
        )
        return Response(serialize_destinations([replayed])[0], status=202)


class DestinationTestView(BaseApiView):
    """``audit/destinations/{id}/test/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Send a test event",
        operation_id="audit_destinations_test",
        request=None,
        responses={202: DestinationSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """The event is sent in the background. The destination's ``test`` field shows the result."""
        destination = get_editable_destination(request, pk)
        tested = run_streaming_action(lambda: request_test_event(destination.pk, by=request.user))
        return Response(serialize_destinations([tested])[0], status=202)
