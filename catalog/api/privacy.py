"""REST API for erasures, legal holds and retention periods."""

from typing import Any

from django.http import HttpResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from audit.privacy.models import Erasure, ErasureBasis, HoldKind, LegalHold
from audit.privacy.retention import get_retention_classes
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.download_erasure_receipt import download_erasure_receipt
from catalog.actions.place_legal_hold import MAX_HOLD_REASON_LENGTH, place_legal_hold
from catalog.actions.release_legal_hold import release_legal_hold
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_retention import MAX_RETENTION_DAYS, set_retention
from catalog.actions.withdraw_erasure import withdraw_erasure
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.users import get_user_by_username
from catalog.api.viewsets import BaseViewSet, Get, Post, Put
from catalog.privacy.erasure_requests import require_privacy_access


class ErasureSerializer(serializers.Serializer[Any]):
    """A request to erase a user's personal data."""

    id = serializers.IntegerField()
    subject = serializers.CharField(help_text="The user's pseudonym.")
    state = serializers.CharField()
    basis = serializers.CharField()
    requested_by = serializers.CharField(source="requested_by.pseudonym")
    requested_at = serializers.DateTimeField()
    confirmed_by = serializers.CharField(
        source="confirmed_by.pseudonym", default=None, allow_null=True
    )
    confirmed_at = serializers.DateTimeField(allow_null=True)
    waits_for = serializers.CharField(help_text="Why the erasure is postponed, if it is.")
    erased_at = serializers.DateTimeField(allow_null=True)
    event = serializers.IntegerField(allow_null=True)
    erased = serializers.DictField(source="counts", child=serializers.IntegerField())
    commitments_sha256 = serializers.CharField(source="listing_sha256")
    receipt_sha256 = serializers.CharField()


class NewErasureSerializer(StrictSerializer):
    """The legal basis for the erasure."""

    basis = StrictChoiceField(ErasureBasis.choices)


@extend_schema_serializer(component_name="Hold")
class LegalHoldSerializer(serializers.Serializer[Any]):
    """A legal hold."""

    id = serializers.IntegerField()
    kind = serializers.CharField()
    about = serializers.CharField()
    reason = serializers.CharField()
    placed_by = serializers.CharField(source="placed_by.pseudonym")
    placed_at = serializers.DateTimeField()
    lifted_by = serializers.CharField(source="lifted_by.pseudonym", default=None, allow_null=True)
    lifted_at = serializers.DateTimeField(allow_null=True)


@extend_schema_serializer(component_name="NewHold")
class NewLegalHoldSerializer(StrictSerializer):
    """A new legal hold. `about` is a username or pseudonym, a project slug, or a change request number."""

    kind = StrictChoiceField(HoldKind.choices)
    about = StrictCharField(max_length=200)
    reason = StrictCharField(max_length=MAX_HOLD_REASON_LENGTH)


class RetentionSerializer(serializers.Serializer[Any]):
    """The retention period of a data class."""

    name = serializers.CharField()
    title = serializers.CharField()
    what = serializers.CharField()
    days = serializers.IntegerField(allow_null=True, help_text="Null means indefinitely.")


class RetentionListSerializer(serializers.Serializer[Any]):
    """The retention periods of all data classes."""

    results = RetentionSerializer(many=True)


class NewRetentionSerializer(StrictSerializer):
    """The new retention period. Null means indefinitely."""

    days = StrictIntegerField(max_value=MAX_RETENTION_DAYS, allow_null=True)


class ErasureViewSet(BaseViewSet):
    """Requests to erase a user's personal data."""

    tag = "privacy"
    operation_prefix = "erasures"
    serializer_class = ErasureSerializer

    @Post(
        "Request the erasure of a user's data",
        name="erasures_request",
        body=NewErasureSerializer,
        status=201,
    )
    def create(self, request: Request, username: str) -> Response:
        """Requires ``manage_privacy``. A second user must confirm it. Fails if a legal hold applies."""
        basis = self.validate_body(NewErasureSerializer)["basis"]
        erasure = request_erasure(get_user_by_username(username), basis=basis, by=self.caller)
        return Response(ErasureSerializer(erasure).data, status=201)

    @Get("List erasures")
    def list(self, request: Request) -> Response:
        """Newest first. Requires ``manage_privacy`` or ``view_whole_audit``."""
        require_privacy_access(self.caller)
        return self.list_response(_get_erasures(), ErasureSerializer)

    @Get("Get an erasure")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the status, the counts of erased data and the receipt's hash."""
        require_privacy_access(self.caller)
        return Response(
            ErasureSerializer(
                get_or_not_found(_get_erasures().filter(pk=pk), f"no erasure {pk}")
            ).data
        )

    @Post("Confirm an erasure")
    def confirm(self, request: Request, pk: int) -> Response:
        """Requires ``manage_privacy``. The erasure runs in the background and cannot be undone."""
        return Response(ErasureSerializer(confirm_erasure(pk, by=self.caller)).data)

    @Post("Withdraw an erasure")
    def withdraw(self, request: Request, pk: int) -> Response:
        """Requires ``manage_privacy``. Possible only before the erasure has run."""
        return Response(ErasureSerializer(withdraw_erasure(pk, by=self.caller)).data)

    @Get("Download an erasure receipt", response=OpenApiTypes.BINARY, media_type="application/zip")
    def receipt(self, request: Request, pk: int) -> HttpResponse:
        """Returns a ZIP file that ``gatehouse_verify.py`` can verify. The download is audited."""
        erasure = download_erasure_receipt(pk, by=self.caller)
        name = f'attachment; filename="{erasure.file_name}"'
        return HttpResponse(
            bytes(erasure.receipt),
            content_type="application/zip",
            headers={"Content-Disposition": name},
        )


class LegalHoldViewSet(BaseViewSet):
    """Legal holds."""

    tag = "privacy"
    operation_prefix = "holds"
    serializer_class = LegalHoldSerializer

    @Get("List legal holds")
    def list(self, request: Request) -> Response:
        """Newest first, including released holds. Requires ``manage_privacy`` or ``view_whole_audit``."""
        require_privacy_access(self.caller)
        return self.list_response(
            LegalHold.objects.select_related("placed_by", "lifted_by"), LegalHoldSerializer
        )

    @Post("Place a legal hold", body=NewLegalHoldSerializer, status=201)
    def place(self, request: Request) -> Response:
        """Requires ``manage_privacy``. The data cannot be erased or pruned until the hold is released."""
        hold = place_legal_hold(**self.validate_body(NewLegalHoldSerializer), by=self.caller)
        return Response(LegalHoldSerializer(hold).data, status=201)

    @Post("Release a legal hold", name="holds_lift")
    def release(self, request: Request, pk: int) -> Response:
        """Requires ``manage_privacy``. Idempotent."""
        return Response(LegalHoldSerializer(release_legal_hold(pk, by=self.caller)).data)


class RetentionViewSet(BaseViewSet):
    """The retention periods of the data classes."""

    tag = "privacy"
    operation_prefix = "retention"
    serializer_class = RetentionSerializer

    @Get("List retention periods", response=RetentionListSerializer)
    def read(self, request: Request) -> Response:
        """Requires ``manage_privacy`` or ``view_whole_audit``."""
        require_privacy_access(self.caller)
        rows = RetentionSerializer(get_retention_classes(), many=True).data
        return Response({"results": rows})

    @Put("Set a retention period", body=NewRetentionSerializer)
    def set(self, request: Request, name: str) -> Response:
        """Requires ``manage_privacy``.

        Older data is deleted the next night, unless it is under a legal hold.
        """
        days = self.validate_body(NewRetentionSerializer)["days"]
        return Response(RetentionSerializer(set_retention(name, days=days, by=self.caller)).data)


def _get_erasures() -> Any:
    user_fields = ("requested_by", "confirmed_by")
    return Erasure.objects.select_related(*user_fields).defer("listing", "receipt")
