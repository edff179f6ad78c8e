"""API for the transparency log: checkpoint and tiles (tlog-tiles layout), and proofs.

Any token can read the checkpoint and hashes, which contain no personal data. Reading entries
requires access to the whole audit log.
"""

import re
from http import HTTPStatus
from typing import Any, Final
from uuid import UUID

from django.http import HttpResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, extend_schema
from rest_framework import exceptions, serializers
from rest_framework.negotiation import DefaultContentNegotiation
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.log_access import get_readable_events
from audit.actions.record_log_access import AccessChannel, record_log_access
from audit.models import Checkpoint, Event, Tree
from audit.status.event_status import (
    EventNotSealed,
    build_cosigned_note,
    build_inclusion_proof,
    get_log_files,
)
from audit.tlog.checkpoints import to_base64
from audit.tlog.errors import MalformedDocument
from audit.tlog.tiles import Tile
from catalog.access.audit_log_readers import get_audit_scope
from catalog.api.endpoint import BaseApiView

PROBLEM_CONTENT_TYPE: Final = "application/problem+json"
TEXT_CONTENT_TYPE: Final = "text/plain; charset=utf-8"
_IMMUTABLE_CACHE_CONTROL: Final = "private, max-age=31536000, immutable"
_NUMBER: Final = re.compile(r"0|[1-9][0-9]{0,17}")


class ProofNotReady(exceptions.APIException):
    """The event is not covered by a signed checkpoint yet."""

    status_code = HTTPStatus.CONFLICT
    wait = 1


class LogFilesUnavailable(exceptions.APIException):
    """This process cannot read the published log files."""

    status_code = HTTPStatus.SERVICE_UNAVAILABLE
    default_detail = "The published log is unavailable. Check /readyz and the signer's log output."


class IgnoreAcceptNegotiation(DefaultContentNegotiation):
    """Ignores the Accept header. Each endpoint has one format, and errors are JSON."""

    def select_renderer(
        self, request: Request, renderers: Any, format_suffix: str | None = None
    ) -> tuple[Any, str]:
        return renderers[0], renderers[0].media_type


class TransparencyLogView(BaseApiView):
    """Base class for the transparency log endpoints."""

    queryset = Event.objects.none()
    pagination_class = None
    content_negotiation_class = IgnoreAcceptNegotiation


class CheckpointView(TransparencyLogView):
    """``audit/log/checkpoint``."""

    @extend_schema(
        tags=["audit"],
        summary="Get the latest signed checkpoint",
        operation_id="audit_log_checkpoint",
        responses={(200, "text/plain"): OpenApiTypes.STR},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> HttpResponse:
        """A C2SP checkpoint with the log's signature and the cosignatures of its witnesses."""
        checkpoints = Checkpoint.objects.filter(origin__in=Tree.objects.values("origin"))
        checkpoint = checkpoints.order_by("-size").first()
        if checkpoint is None:
            raise exceptions.NotFound("No checkpoint has been signed yet.")
        headers = {"Cache-Control": "no-cache"}
        return HttpResponse(
            bytes(build_cosigned_note(checkpoint)), content_type=TEXT_CONTENT_TYPE, headers=headers
        )


class TileView(TransparencyLogView):
    """``audit/log/tile/{tile}``."""

    @extend_schema(
        tags=["audit"],
        summary="Get a log tile",
        operation_id="audit_log_tile",
        parameters=[
            OpenApiParameter(
                "tile",
                str,
                OpenApiParameter.PATH,
                description=(
                    "`<level>/<index>[.p/<width>]` or `entries/<index>[.p/<width>]`, as "
                    "specified by c2sp.org/tlog-tiles."
                ),
            )
        ],
        responses={
            (200, "application/octet-stream"): OpenApiTypes.BINARY,
            (503, PROBLEM_CONTENT_TYPE): OpenApiTypes.OBJECT,
        },
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, tile: str) -> HttpResponse:
        """Any token can read hash tiles. Entry tiles require ``view_whole_audit``."""
        try:
            requested = Tile.from_path(f"tile/{tile}")
        except MalformedDocument as error:
            raise exceptions.NotFound(f"{tile!r:.80} is not a valid tile path.") from error
        if requested.level is None and not get_audit_scope(request.user).is_global:
            raise exceptions.PermissionDenied(
                "Reading log entries requires the global permission view_whole_audit."
            )
        try:
            data = get_log_files().read_exact(requested)
        except (FileNotFoundError, NotADirectoryError) as error:
            raise exceptions.NotFound(f"Tile {requested.path} does not exist.") from error
        except OSError as error:
            raise LogFilesUnavailable from error
        if requested.level is None:
            record_log_access(AccessChannel.ENTRY_FILES, by=request.user)
        headers = {"Cache-Control": _IMMUTABLE_CACHE_CONTROL}
        return HttpResponse(data, content_type="application/octet-stream", headers=headers)


class ProofView(TransparencyLogView):
    """``audit/events/{uid}/proof``."""

    @extend_schema(
        tags=["audit"],
        summary="Get an event's inclusion proof",
        operation_id="audit_events_proof",
        responses={
            (200, "text/plain"): OpenApiTypes.STR,
            (409, PROBLEM_CONTENT_TYPE): OpenApiTypes.OBJECT,
            (503, PROBLEM_CONTENT_TYPE): OpenApiTypes.OBJECT,
        },
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, uid: UUID) -> HttpResponse:
        """Returns a C2SP ``.tlog-proof`` that can be verified offline.

        Responds with 409 for about a second after the event is recorded.
        """
        event = get_readable_events(request.user).filter(uid=uid).first()
        if event is None:
            raise exceptions.NotFound(
                f"Event {uid} does not exist, or you do not have access to it."
            )
        try:
            proof = build_inclusion_proof(event)
        except EventNotSealed as error:
            raise ProofNotReady(str(error)) from error
        except OSError as error:
            raise LogFilesUnavailable from error
        name = f'attachment; filename="{uid}.tlog-proof"'
        return HttpResponse(
            proof, content_type=TEXT_CONTENT_TYPE, headers={"Content-Disposition": name}
        )


class TreeSerializer(serializers.Serializer[Any]):
    """A log size and its signed checkpoint."""

    size = serializers.IntegerField()
    checkpoint = serializers.CharField(
        allow_null=True, help_text="Null if no checkpoint was signed at this size."
    )


class ConsistencySerializer(serializers.Serializer[Any]):
    """A proof that the later tree contains the earlier tree unchanged."""

    origin = serializers.CharField()
    earlier = TreeSerializer()
    later = TreeSerializer()
    hashes = serializers.ListField(
        child=serializers.CharField(), help_text="RFC 6962, section 2.1.2; base64."
    )


class ConsistencyView(TransparencyLogView):
    """``audit/log/consistency``."""

    @extend_schema(
        tags=["audit"],
        summary="Get a consistency proof between two checkpoints",
        operation_id="audit_log_consistency",
        parameters=[
            OpenApiParameter(
                "from", int, required=True, description="The earlier size, at least 1."
            ),
            OpenApiParameter(
                "to", int, description="The later size. Defaults to the latest signed size."
            ),
        ],
        responses={200: ConsistencySerializer, (503, PROBLEM_CONTENT_TYPE): OpenApiTypes.OBJECT},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Accepts any two sizes up to the latest signed size."""
        checkpoints = Checkpoint.objects.filter(origin__in=Tree.objects.values("origin"))
        signed = checkpoints.order_by("-size").first()
        if signed is None:
            raise exceptions.NotFound("No checkpoint has been signed yet.")
        later = _parse_size(request, "to", signed.size, minimum=1, maximum=signed.size)
        earlier = _parse_size(request, "from", None, minimum=1, maximum=later)
        try:
            path = get_log_files().consistency_path(earlier, later)
        except OSError as error:
            raise LogFilesUnavailable from error
        notes = {
            checkpoint.size: checkpoint
            for checkpoint in checkpoints.filter(size__in=[earlier, later])
        }
        return Response(
            {
                "origin": signed.origin,
                "earlier": _serialize_tree(earlier, notes.get(earlier)),
                "later": _serialize_tree(later, notes.get(later)),
                "hashes": [to_base64(node) for node in path],
            }
        )


def _serialize_tree(size: int, checkpoint: Checkpoint | None) -> dict[str, Any]:
    return {
        "size": size,
        "checkpoint": bytes(build_cosigned_note(checkpoint)).decode() if checkpoint else None,
    }


def _parse_size(
    request: Request, name: str, default: int | None, *, minimum: int, maximum: int
) -> int:
    value = request.query_params.get(name)
    if value is None and default is not None:
        return default
    if value is None or not _NUMBER.fullmatch(value) or not minimum <= int(value) <= maximum:
        raise exceptions.ValidationError(
            {name: [f"Enter a whole number from {minimum} to {maximum}."]}
        )
    return int(value)
