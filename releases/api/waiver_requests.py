"""API to request a waiver and to decline the request. Waiving the gate grants it."""

from typing import Any

from django.db.models import Q, QuerySet
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from releases.actions.decline_waiver_request import decline_waiver_request
from releases.actions.request_waiver import request_waiver
from releases.api.change_requests import ChangeRequestEndpoint
from releases.models import WaiverRequest, WaiverRequestState

STATUSES = [*WaiverRequestState.values, "obsolete"]


class WaiverRequestSerializer(serializers.Serializer[Any]):
    """A request to waive one gate of a change request."""

    id = serializers.IntegerField()
    change_request = serializers.IntegerField(source="change_request_id")
    gate = serializers.CharField()
    reason = serializers.CharField()
    requested_by = serializers.CharField(source="requested_by.username")
    requested_at = serializers.DateTimeField()
    state = serializers.CharField(
        source="status",
        help_text="`pending`, `granted`, `declined`, or `obsolete` if the gate no longer blocks.",
    )
    decided_by = serializers.CharField(source="decided_by.username", allow_null=True, default=None)
    decided_at = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField(help_text="Why it was declined.")
    waiver = serializers.IntegerField(
        source="waiver_id", allow_null=True, help_text="The waiver that granted it."
    )


class NewWaiverRequestSerializer(StrictSerializer):
    """The gate to waive, and why."""

    gate = StrictCharField(max_length=100)
    reason = StrictCharField(max_length=2000)


class DeclineWaiverRequestSerializer(StrictSerializer):
    """The reason for declining a waiver request."""

    reason = StrictCharField(max_length=2000)


class WaiverRequestFilter(filters.FilterSet):
    state = filters.ChoiceFilter(
        choices=[(status, status) for status in STATUSES], method="filter_state"
    )

    def filter_state(
        self, requests: QuerySet[WaiverRequest], _name: str, value: str
    ) -> QuerySet[WaiverRequest]:
        """Tell pending and obsolete requests apart, which share a stored state."""
        if value in {"pending", "obsolete"}:
            return requests.filter(Q(state="pending", is_blocking=value == "pending"))
        return requests.filter(state=value)


class WaiverRequestViewSet(BaseViewSet, ChangeRequestEndpoint):
    """Requests to waive a gate."""

    tag = "waivers"
    operation_prefix = "waiver_requests"
    required_scope = Scope.CHANGES
    serializer_class = WaiverRequestSerializer
    filterset_class = WaiverRequestFilter

    @Get("List the waiver requests of a change request")
    def list(self, request: Request, number: int) -> Response:
        """Sorted newest first."""
        self.ensure_visible(number)
        requests = _get_visible_requests(self).filter(change_request=number)
        return self.list_response(requests, WaiverRequestSerializer)

    @Post("Request a waiver", body=NewWaiverRequestSerializer, status=201)
    def create(self, request: Request, number: int) -> Response:
        """Allowed for contributors to the change and users with ``submit_change`` in the environment.

        Notifies the users who may waive the gate. They grant the request by waiving it.
        """
        self.ensure_visible(number)
        fields = self.validate_body(NewWaiverRequestSerializer)
        created = request_waiver(number, **fields, by=self.caller)
        return Response(WaiverRequestSerializer(created).data, status=201)

    @Post("Decline a waiver request", body=DeclineWaiverRequestSerializer, scope=Scope.APPROVE)
    def decline(self, request: Request, pk: int) -> Response:
        """Requires ``waive_gate`` in the environment. The requester is notified."""
        pending = get_or_not_found(
            _get_visible_requests(self).filter(pk=pk), f"no waiver request {pk}"
        )
        fields = self.validate_body(DeclineWaiverRequestSerializer)
        declined = decline_waiver_request(pending, **fields, by=self.caller)
        return Response(WaiverRequestSerializer(declined).data)


def _get_visible_requests(view: BaseApiView) -> QuerySet[WaiverRequest]:
    requests = WaiverRequest.objects.visible_to(view.caller).with_gate_status()
    return requests.select_related("requested_by", "decided_by")
