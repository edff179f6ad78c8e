"""API to request, poll and download evidence packs."""

from collections.abc import Mapping
from typing import Any, Final

from django.http import FileResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import serializers
from rest_framework.exceptions import APIException, NotFound, PermissionDenied, ValidationError
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.strict import RejectUnknownFieldsSerializer
from assurance.packs.download import download_pack
from assurance.packs.errors import PackNotReady, PackPermissionDenied, PackRequestError
from assurance.packs.models import Pack
from assurance.packs.request import request_pack, require_pack_access
from assurance.packs.scope import (
    DEFAULT_SAMPLE_SIZE,
    MAX_CHANGE_REQUESTS,
    MAX_PURPOSE_LENGTH,
    MAX_SAMPLES,
    PackMode,
    PackScope,
)
from catalog.access.audit_log_readers import get_audit_scope
from catalog.api.endpoint import BaseApiView
from catalog.api.strict import StrictDateTimeField
from catalog.models import Tier, TokenScope
from common.periods import get_excluded_day_warnings

_MAX_BIGINT: Final = 2**63 - 1


class PackFileUnavailable(APIException):
    """The pack has no file to download."""

    status_code = 409
    default_code = "wrong_moment"


class _ChangeNumberField(serializers.IntegerField):
    def __init__(self, **options: Any) -> None:
        super().__init__(min_value=1, max_value=_MAX_BIGINT, **options)


class NewPackSerializer(RejectUnknownFieldsSerializer):
    """The scope of a new pack. An empty body selects everything that you can read."""

    project = serializers.CharField(
        required=False, allow_null=True, max_length=63, help_text="The project slug."
    )
    model = serializers.CharField(
        required=False,
        allow_null=True,
        max_length=500,
        help_text="The name of a model in the project's inventory, to export its whole record.",
    )
    environment = serializers.CharField(
        required=False,
        allow_null=True,
        max_length=63,
        help_text="An environment name in the project.",
    )
    tier = serializers.ChoiceField(
        Tier.choices,
        required=False,
        allow_null=True,
        help_text="An environment tier, in the project or across all projects.",
    )
    change_requests = serializers.ListField(
        child=_ChangeNumberField(),
        required=False,
        allow_null=True,
        min_length=1,
        max_length=MAX_CHANGE_REQUESTS,
    )
    since = StrictDateTimeField(required=False, allow_null=True, help_text="Inclusive.")
    until = StrictDateTimeField(
        required=False, allow_null=True, help_text="Exclusive. A date means the start of that day."
    )
    control = serializers.CharField(
        required=False,
        allow_null=True,
        max_length=90,
        help_text="A control whose check results to include, such as `soc2/CC8.1`.",
    )
    mode = serializers.ChoiceField(
        [str(mode) for mode in PackMode],
        required=False,
        help_text="`full` includes every entry of the audit log.",
    )
    samples = serializers.IntegerField(
        required=False,
        min_value=0,
        max_value=MAX_SAMPLES,
        help_text=f"Defaults to {DEFAULT_SAMPLE_SIZE}.",
    )
    sampled = serializers.ListField(
        child=_ChangeNumberField(), required=False, allow_null=True, min_length=1, max_length=MAX_SAMPLES,
        help_text="Change requests to use instead of a random sample.",
    )  # fmt: skip
    purpose = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=MAX_PURPOSE_LENGTH,
        help_text="Included in the pack.",
    )


class PackStepSerializer(serializers.Serializer[Any]):
    """The progress of one build step."""

    title = serializers.CharField()
    done = serializers.IntegerField()
    total = serializers.IntegerField()


class PackSerializer(serializers.Serializer[Any]):
    """An evidence pack. When it is ready, download it from ``audit/packs/{id}/file/``."""

    id = serializers.IntegerField()
    state = serializers.ChoiceField(["waiting", "building", "ready", "failed"])
    scope = serializers.DictField()
    requested_by = serializers.CharField(source="requested_by.username")
    requested_at = serializers.DateTimeField(source="created_at")
    steps = PackStepSerializer(many=True)
    reason = serializers.CharField(help_text="Why the pack is waiting or has failed.")
    finished_at = serializers.DateTimeField(allow_null=True)
    sha256 = serializers.CharField(
        help_text="The SHA-256 of the file. Empty until the pack is ready."
    )
    manifest_sha256 = serializers.CharField()
    size = serializers.IntegerField(allow_null=True)
    entries = serializers.IntegerField(allow_null=True)
    checkpoint_size = serializers.IntegerField(allow_null=True)
    omitted_attachments = serializers.DictField(
        child=serializers.IntegerField(),
        allow_null=True,
        help_text=(
            "The number of sampled attachments that are not in the pack, by reason: `missing`, "
            "`retention` or `not_stored`. A pack with `missing` attachments does not verify. Null "
            "until the pack is ready, and for packs built by earlier releases."
        ),
    )
    warnings = serializers.ListField(
        child=serializers.CharField(),
        required=False,
        help_text="Only on creation. Reports that a date in `until` is not part of the period.",
    )


class PacksView(BaseApiView):
    """``audit/packs/``."""

    queryset = Pack.objects.none()
    required_scope = TokenScope.READ

    @extend_schema(
        tags=["audit"],
        summary="List evidence packs",
        operation_id="audit_packs_list",
        responses={200: PackSerializer(many=True)},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Newest first. Lists only packs whose entire content you can read."""
        visible = Pack.objects.within(get_audit_scope(request.user)).select_related("requested_by")
        rows = self.paginate_queryset(visible) or []
        return self.get_paginated_response(PackSerializer(rows, many=True).data)

    @extend_schema(
        tags=["audit"],
        summary="Create an evidence pack",
        operation_id="audit_packs_request",
        request=NewPackSerializer,
        responses={201: PackSerializer},
        extensions={"x-scope": "read"},
    )
    def post(self, request: Request) -> Response:
        """The pack is built in the background. Requires ``view_audit`` or ``view_whole_audit``."""
        payload = NewPackSerializer(data=request.data)
        payload.is_valid(raise_exception=True)
        try:
            pack = request_pack(_build_scope(payload.validated_data), by=request.user)
        except PackPermissionDenied as error:
            raise PermissionDenied(error.sentence) from error
        except PackRequestError as error:
            raise ValidationError({error.field or "body": [error.sentence]}) from error
        warnings = get_excluded_day_warnings(payload.initial_data.get("until"))
        return Response({**PackSerializer(pack).data, "warnings": warnings}, status=201)


class PackView(BaseApiView):
    """``audit/packs/{id}/``."""

    queryset = Pack.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Get an evidence pack's status",
        operation_id="audit_packs_read",
        responses={200: PackSerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes the state, build steps and file hashes."""
        return Response(PackSerializer(_get_visible_pack(request, pk)).data)


class PackFileView(BaseApiView):
    """``audit/packs/{id}/file/``."""

    queryset = Pack.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Download an evidence pack",
        operation_id="audit_packs_download",
        responses={
            (200, "application/zip"): OpenApiTypes.BINARY,
            409: OpenApiResponse(description="The pack is not ready."),
        },
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> FileResponse:
        """Returns a ZIP file. The download is recorded in the audit log."""
        pack = _get_visible_pack(request, pk)
        try:
            stream = download_pack(pack, by=request.user)
        except PackNotReady as error:
            raise PackFileUnavailable(error.sentence) from error
        return FileResponse(
            stream, as_attachment=True, filename=pack.file_name, content_type="application/zip"
        )


def _get_visible_pack(request: Request, pk: int) -> Pack:
    reach = get_audit_scope(request.user)
    pack = None
    if pk <= _MAX_BIGINT:
        packs = Pack.objects.within(reach).select_related("requested_by")
        pack = packs.filter(pk=pk).first()
    if pack is None:
        raise NotFound(f"Evidence pack {pk} does not exist, or you do not have access to it.")
    try:
        require_pack_access(pack.parsed_scope, reach)
    except PackPermissionDenied as error:
        raise PermissionDenied(error.sentence) from error
    return pack


def _build_scope(payload: Mapping[str, Any]) -> PackScope:
    def numbers(name: str) -> tuple[int, ...] | None:
        values = payload.get(name)
        return None if values is None else tuple(values)

    return PackScope(
        project=payload.get("project"),
        tier=payload.get("tier"),
        model=payload.get("model"),
        environment=payload.get("environment"),
        change_requests=numbers("change_requests"),
        since=payload.get("since"),
        until=payload.get("until"),
        control=payload.get("control"),
        mode=PackMode(payload.get("mode") or PackMode.PART),
        samples=payload.get("samples", DEFAULT_SAMPLE_SIZE),
        sampled=numbers("sampled"),
        purpose=payload.get("purpose", ""),
    )
