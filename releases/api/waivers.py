"""API for waivers, which are time-limited exceptions to failing gates."""

from typing import Any, Final

from django.db.models import QuerySet
from django.utils import timezone
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.strict import StrictCharField, StrictDateTimeField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from releases.actions.confirm_waiver import confirm_waiver
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.api.change_requests import ChangeRequestEndpoint
from releases.models import Waiver
from releases.states import GateVerdict

NO_DIGEST_WARNING: Final = (
    "No statement_digest was sent, so the waiver may cover findings that you have not seen. Check "
    "covers in this response, and send the digest that you reviewed next time."
)


class WaiverSerializer(serializers.Serializer[Any]):
    """A time-limited exception to one gate."""

    id = serializers.IntegerField()
    gate = serializers.CharField()
    change_request = serializers.IntegerField(
        source="change_request_id", help_text="The change request on which the waiver was created."
    )
    artifact_version = serializers.IntegerField(
        source="artifact_version_id",
        allow_null=True,
        help_text="If set, the waiver covers this version in every request for the environment.",
    )
    project = serializers.CharField(source="environment.project.slug")
    environment = serializers.CharField(source="environment.name")
    outcome = serializers.ChoiceField(
        [str(verdict) for verdict in GateVerdict],
        help_text="The gate's outcome when it was waived.",
    )
    found = serializers.CharField(help_text="The gate's message when it was waived.")
    covers = serializers.ListField(
        child=serializers.CharField(),
        allow_null=True,
        help_text="The accepted findings and failed conditions; new or worse ones block again. Null for "
        "older waivers, which cover what the reports showed at `waived_at`.",
    )
    reason = serializers.CharField()
    compensating_control = serializers.CharField()
    waived_by = serializers.CharField(source="waived_by.username")
    waived_at = serializers.DateTimeField()
    needs_confirmation = serializers.BooleanField(
        help_text="If true, it is an author's waiver that has no effect until a second person confirms it."
    )
    confirmed_by = serializers.CharField(
        source="confirmed_by.username", allow_null=True, default=None
    )
    expires_at = serializers.DateTimeField()
    ended_by = serializers.CharField(source="ended_by.username", allow_null=True, default=None)
    ended_at = serializers.DateTimeField(allow_null=True)
    why_ended = serializers.CharField()


class CreatedWaiverSerializer(WaiverSerializer):
    """A new waiver."""

    warnings = serializers.SerializerMethodField(
        help_text="Has an entry if the call had no `statement_digest`."
    )

    def get_warnings(self, _waiver: Waiver) -> list[str]:
        return [] if self.context["has_digest"] else [NO_DIGEST_WARNING]


class NewWaiverSerializer(StrictSerializer):
    """The gate to waive, the reason and the expiry time."""

    gate = StrictCharField(max_length=100)
    reason = StrictCharField(max_length=2000)
    compensating_control = StrictCharField(max_length=2000, required=False, allow_blank=True)
    expires_at = StrictDateTimeField()
    artifact_version = serializers.IntegerField(required=False, min_value=1, max_value=2**63 - 1)
    statement_digest = StrictCharField(
        max_length=71,
        required=False,
        help_text="The statement that you reviewed. The call fails with 409 if it has changed.",
    )


class EndWaiverSerializer(StrictSerializer):
    """The reason for revoking a waiver."""

    reason = StrictCharField(max_length=2000)


class WaiverFilter(filters.FilterSet):
    project = filters.CharFilter("environment__project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")
    standing = filters.BooleanFilter(method="filter_active")

    def filter_active(
        self, waivers: QuerySet[Waiver], _name: str, value: object
    ) -> QuerySet[Waiver]:
        """Return the active waivers, or all others."""
        active = {"ended_at": None, "needs_confirmation": False, "expires_at__gt": timezone.now()}
        return waivers.filter(**active) if value else waivers.exclude(**active)


class WaiverViewSet(BaseViewSet, ChangeRequestEndpoint):
    """Waivers of gates."""

    tag = "waivers"
    serializer_class = WaiverSerializer
    filterset_class = WaiverFilter

    @Get("List waivers")
    def list(self, request: Request) -> Response:
        """Covers the projects you can view, newest first. Use ``standing=true`` for active waivers only."""
        return self.list_response(_get_visible_waivers(self), WaiverSerializer)

    @Get("Get a waiver")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the waiver and its reason."""
        waiver = get_or_not_found(_get_visible_waivers(self).filter(pk=pk), f"no waiver {pk}")
        return Response(WaiverSerializer(waiver).data)

    @Post("Revoke a waiver", name="waivers_end", body=EndWaiverSerializer, scope=Scope.APPROVE)
    def revoke(self, request: Request, pk: int) -> Response:
        """Requires ``waive_gate`` in the environment. The gate blocks again immediately."""
        waiver = get_or_not_found(_get_visible_waivers(self).filter(pk=pk), f"no waiver {pk}")
        revoke_waiver(waiver, **self.validate_body(EndWaiverSerializer), by=self.caller)
        return Response(WaiverSerializer(_get_visible_waivers(self).get(pk=pk)).data)

    @Post("Confirm a waiver", scope=Scope.APPROVE)
    def confirm(self, request: Request, pk: int) -> Response:
        """Makes an author's waiver take effect. Requires ``waive_gate`` or ``approve_change``."""
        waiver = get_or_not_found(_get_visible_waivers(self).filter(pk=pk), f"no waiver {pk}")
        return Response(WaiverSerializer(confirm_waiver(waiver, by=self.caller)).data)

    @Post(
        "Waive a gate on a change request",
        name="change_requests_waive",
        body=NewWaiverSerializer,
        response=CreatedWaiverSerializer,
        status=201,
        scope=Scope.APPROVE,
    )
    def create(self, request: Request, number: int) -> Response:
        """Requires ``waive_gate`` in the environment. You cannot waive your own change or report.

        With ``artifact_version``, the waiver covers that version in every request for the
        environment.
        """
        self.ensure_visible(number)
        fields = self.validate_body(NewWaiverSerializer)
        waiver = _get_visible_waivers(self).get(pk=waive_gate(number, **fields, by=self.caller).pk)
        context = {"has_digest": "statement_digest" in fields}
        return Response(CreatedWaiverSerializer(waiver, context=context).data, status=201)


def _get_visible_waivers(view: BaseApiView) -> QuerySet[Waiver]:
    waivers = Waiver.objects.visible_to(view.caller)
    return waivers.select_related("environment__project", "waived_by", "confirmed_by", "ended_by")
