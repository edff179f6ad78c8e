"""REST API for erasures, legal holds and retention periods."""

from typing import Any

from django.http import HttpResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema, extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from audit.privacy.models import Erasure, ErasureBasis, HoldKind, LegalHold
from audit.privacy.retention import retention_classes
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.lift_hold import lift_hold
from catalog.actions.place_hold import LONGEST_REASON, place_hold
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_retention import LONGEST, set_retention
from catalog.actions.take_receipt import take_receipt
from catalog.actions.withdraw_erasure import withdraw_erasure
from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.people import person_named
from catalog.api.strict import Choice, StrictSerializer, Text, Whole
from catalog.erasures import require_sight
from catalog.models import TokenScope as Scope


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

    basis = Choice(ErasureBasis.choices)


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

    kind = Choice(HoldKind.choices)
    about = Text(max_length=200)
    reason = Text(max_length=LONGEST_REASON)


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

    days = Whole(max_value=LONGEST, allow_null=True)


class RequestErasureView(Endpoint):
    """``people/{username}/erasure/``."""

    required_scope = Scope.ADMIN

    @call(
        "privacy",
        "Request the erasure of a user's data",
        name="erasures_request",
        body=NewErasureSerializer,
        answer=ErasureSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, username: str) -> Response:
        """Requires ``manage_privacy``. A second user must confirm it. Fails if a legal hold applies."""
        basis = self.body(NewErasureSerializer)["basis"]
        erasure = request_erasure(person_named(username), basis=basis, by=self.caller)
        return Response(ErasureSerializer(erasure).data, status=201)


class ErasuresView(Endpoint):
    """``privacy/erasures/``."""

    queryset = Erasure.objects.none()

    @call("privacy", "List erasures", name="erasures_list", answer=ErasureSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Newest first. Requires ``manage_privacy`` or ``view_whole_audit``."""
        require_sight(self.caller)
        return self.listed(_erasures(), ErasureSerializer)


class ErasureView(Endpoint):
    """``privacy/erasures/{id}/``."""

    @call("privacy", "Get an erasure", name="erasures_read", answer=ErasureSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """Returns the status, the counts of erased data and the receipt's hash."""
        require_sight(self.caller)
        return Response(ErasureSerializer(one(_erasures().filter(pk=pk), f"no erasure {pk}")).data)


class ConfirmErasureView(Endpoint):
    """``privacy/erasures/{id}/confirm/``."""

    required_scope = Scope.ADMIN

    @call(
        "privacy",
        "Confirm an erasure",
        name="erasures_confirm",
        answer=ErasureSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_privacy``. The erasure runs in the background and cannot be undone."""
        return Response(ErasureSerializer(confirm_erasure(pk, by=self.caller)).data)


class WithdrawErasureView(Endpoint):
    """``privacy/erasures/{id}/withdraw/``."""

    required_scope = Scope.ADMIN

    @call(
        "privacy",
        "Withdraw an erasure",
        name="erasures_withdraw",
        answer=ErasureSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_privacy``. Possible only before the erasure has run."""
        return Response(ErasureSerializer(withdraw_erasure(pk, by=self.caller)).data)


class ReceiptView(Endpoint):
    """``privacy/erasures/{id}/receipt/``."""

    @extend_schema(
        tags=["privacy"],
        summary="Download an erasure receipt",
        operation_id="erasures_receipt",
        responses={(200, "application/zip"): OpenApiTypes.BINARY},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> HttpResponse:
        """Returns a ZIP file that ``gatehouse_verify.py`` can verify. The download is audited."""
        erasure = take_receipt(pk, by=self.caller)
        name = f'attachment; filename="{erasure.file_name}"'
        return HttpResponse(
            bytes(erasure.receipt),
            content_type="application/zip",
            headers={"Content-Disposition": name},
        )


class HoldsView(Endpoint):
    """``privacy/holds/``."""

    queryset = LegalHold.objects.none()
    required_scope = Scope.ADMIN

    @call("privacy", "List legal holds", name="holds_list", answer=LegalHoldSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Newest first, including released holds. Requires ``manage_privacy`` or ``view_whole_audit``."""
        require_sight(self.caller)
        return self.listed(
            LegalHold.objects.select_related("placed_by", "lifted_by"), LegalHoldSerializer
        )

    @call(
        "privacy",
        "Place a legal hold",
        name="holds_place",
        body=NewLegalHoldSerializer,
        answer=LegalHoldSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Requires ``manage_privacy``. The data cannot be erased or pruned until the hold is released."""
        hold = place_hold(**self.body(NewLegalHoldSerializer), by=self.caller)
        return Response(LegalHoldSerializer(hold).data, status=201)


class LiftHoldView(Endpoint):
    """``privacy/holds/{id}/lift/``."""

    required_scope = Scope.ADMIN

    @call(
        "privacy",
        "Release a legal hold",
        name="holds_lift",
        answer=LegalHoldSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_privacy``. Idempotent."""
        return Response(LegalHoldSerializer(lift_hold(pk, by=self.caller)).data)


class RetentionView(Endpoint):
    """``privacy/retention/``."""

    @call(
        "privacy",
        "List retention periods",
        name="retention_read",
        answer=RetentionListSerializer,
    )
    def get(self, request: Request) -> Response:
        """Requires ``manage_privacy`` or ``view_whole_audit``."""
        require_sight(self.caller)
        rows = RetentionSerializer(retention_classes(), many=True).data
        return Response({"results": rows})


class RetentionClassView(Endpoint):
    """``privacy/retention/{name}/``."""

    required_scope = Scope.ADMIN

    @call(
        "privacy",
        "Set a retention period",
        name="retention_set",
        body=NewRetentionSerializer,
        answer=RetentionSerializer,
        scope=Scope.ADMIN,
    )
    def put(self, request: Request, name: str) -> Response:
        """Requires ``manage_privacy``.

        Older data is deleted the next night, unless it is under a legal hold.
        """
        days = self.body(NewRetentionSerializer)["days"]
        return Response(RetentionSerializer(set_retention(name, days=days, by=self.caller)).data)


def _erasures() -> Any:
    user_fields = ("requested_by", "confirmed_by")
    return Erasure.objects.select_related(*user_fields).defer("listing", "receipt")
