"""API actions on a streaming destination: pause, resume, test and replay."""

from drf_spectacular.utils import extend_schema
from rest_framework.generics import GenericAPIView
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.destinations.rules import TO_CHANGE, asked_for, changeable, done, shown
from assurance.api.destinations.shapes import (
    DestinationSerializer,
    PauseSerializer,
    ReplaySerializer,
)
from assurance.destinations.actions.ask_for_test import ask_for_test
from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.replay import replay_destination
from assurance.destinations.actions.resume import resume_destination
from audit.streaming.models import Destination


class DestinationPauseView(GenericAPIView[Destination]):
    """``audit/destinations/{id}/pause/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Pause a destination",
        operation_id="audit_destinations_pause",
        request=PauseSerializer,
        responses={200: DestinationSerializer},
        extensions=TO_CHANGE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Events recorded while the destination is paused are sent when it resumes."""
        destination = changeable(request, pk)
        reason = asked_for(PauseSerializer, request)["why"]
        return Response(
            shown([done(lambda: pause_destination(destination.pk, why=reason, by=request.user))])[0]
        )


class DestinationResumeView(GenericAPIView[Destination]):
    """``audit/destinations/{id}/resume/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Resume a destination",
        operation_id="audit_destinations_resume",
        request=None,
        responses={200: DestinationSerializer},
        extensions=TO_CHANGE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Streaming continues immediately from where it stopped."""
        destination = changeable(request, pk)
        return Response(
            shown([done(lambda: resume_destination(destination.pk, by=request.user))])[0]
        )


class DestinationReplayView(GenericAPIView[Destination]):
    """``audit/destinations/{id}/replay/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Replay events to a destination",
        operation_id="audit_destinations_replay",
        request=ReplaySerializer,
        responses={202: DestinationSerializer},
        extensions=TO_CHANGE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Starts at an entry that was already sent. Replayed records keep their original IDs."""
        destination = changeable(request, pk)
        index = asked_for(ReplaySerializer, request)["from_index"]
        replayed = done(
            lambda: replay_destination(destination.pk, from_index=index, by=request.user)
        )
        return Response(shown([replayed])[0], status=202)


class DestinationTestView(GenericAPIView[Destination]):
    """``audit/destinations/{id}/test/``."""

    queryset = Destination.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Send a test event",
        operation_id="audit_destinations_test",
        request=None,
        responses={202: DestinationSerializer},
        extensions=TO_CHANGE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """The event is sent in the background. The destination's ``test`` field shows the result."""
        destination = changeable(request, pk)
        tested = done(lambda: ask_for_test(destination.pk, by=request.user))
        return Response(shown([tested])[0], status=202)
