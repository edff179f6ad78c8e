"""API for undelivered events: those that a destination permanently rejected."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.destinations.helpers import (
    ADMIN_SCOPE,
    get_editable_destination,
    get_visible_destination,
    run_streaming_action,
    validate_payload,
)
from assurance.api.destinations.serializers import (
    DeadLetterSerializer,
    DismissedSerializer,
    DismissSerializer,
    SendAgainSerializer,
    SentAgainSerializer,
)
from assurance.destinations.actions.dismiss import dismiss_dead_letters
from assurance.destinations.actions.retry import retry_dead_letters
from audit.streaming.models import DeadLetter
from catalog.api.endpoint import BaseApiView


class DeadLettersView(BaseApiView):
    """``audit/destinations/{id}/dead-letters/``."""

    queryset = DeadLetter.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="List undelivered events",
        operation_id="audit_dead_letters_list",
        responses={200: DeadLetterSerializer(many=True)},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> Response:
        """Newest first. Excludes events that were later delivered or dismissed."""
        dead_letters = get_visible_destination(request, pk).dead_letters.open().order_by("-pk")
        rows = self.paginate_queryset(dead_letters) or []
        return self.get_paginated_response(DeadLetterSerializer(rows, many=True).data)


class RetryDeadLettersView(BaseApiView):
    """``audit/destinations/{id}/dead-letters/send-again/``."""

    queryset = DeadLetter.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Retry undelivered events",
        operation_id="audit_dead_letters_send_again",
        request=SendAgainSerializer,
        responses={202: SentAgainSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Events that are rejected again remain undelivered."""
        destination = get_editable_destination(request, pk)
        indexes = validate_payload(SendAgainSerializer, request).get("indexes")
        count = run_streaming_action(
            lambda: retry_dead_letters(destination.pk, indexes=indexes, by=request.user)
        )
        return Response(SentAgainSerializer({"count": count}).data, status=202)


class DismissDeadLettersView(BaseApiView):
    """``audit/destinations/{id}/dead-letters/dismiss/``."""

    queryset = DeadLetter.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Dismiss undelivered events",
        operation_id="audit_dead_letters_dismiss",
        request=DismissSerializer,
        responses={200: DismissedSerializer},
        extensions=ADMIN_SCOPE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """The events stay in the audit log and can be replayed. The dismissal and reason are audited."""
        destination = get_editable_destination(request, pk)
        payload = validate_payload(DismissSerializer, request)
        count = run_streaming_action(
            lambda: dismiss_dead_letters(
                destination.pk, indexes=payload.get("indexes"), why=payload["why"], by=request.user
            )
        )
        return Response(DismissedSerializer({"count": count}).data)
