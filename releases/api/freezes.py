"""API for freezes."""

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import api_operation
from catalog.api.strict import StrictChoiceField
from catalog.models import TokenScope as Scope
from releases.api.periods import (
    NewPeriodSerializer,
    PeriodEndpoint,
    PeriodSerializer,
    RemovePeriodSerializer,
)
from releases.calendar.periods import EXEMPTABLE_KINDS
from releases.models import InProgressAction, PeriodKind


class FreezeSerializer(PeriodSerializer):
    """A freeze. No deployments start in its scope while it is active."""

    allows = serializers.ListField(child=serializers.ChoiceField(list(map(str, EXEMPTABLE_KINDS))))
    under_way = serializers.ChoiceField(
        InProgressAction.choices,
        help_text="What happens to deployments that are in progress when the freeze starts.",
    )


class NewFreezeSerializer(NewPeriodSerializer):
    """A freeze to create. Without ``ends_at``, it lasts until it is removed."""

    allows = serializers.ListField(
        child=StrictChoiceField(list(map(str, EXEMPTABLE_KINDS))), required=False
    )
    under_way = StrictChoiceField(InProgressAction.choices, required=False)


class FreezesView(PeriodEndpoint):
    """``freezes/``."""

    kind = PeriodKind.FREEZE
    response_serializer = FreezeSerializer
    request_serializer = NewFreezeSerializer

    @api_operation(
        "calendar", "List freezes", name="freezes_list", response=FreezeSerializer(many=True)
    )
    def get(self, request: Request) -> Response:
        """Covers the projects you can view, newest first. Use ``standing=true`` to omit removed freezes."""
        return self.list_response(self.get_visible_periods(), self.response_serializer)

    @api_operation(
        "calendar",
        "Create a freeze",
        name="freezes_set",
        body=NewFreezeSerializer,
        response=FreezeSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request) -> Response:
        """Requires ``manage_calendar`` in each project, or ``manage_whole_calendar`` if none are given."""
        return self.handle_create()


class FreezeView(PeriodEndpoint):
    """``freezes/{id}/``."""

    kind = PeriodKind.FREEZE
    response_serializer = FreezeSerializer
    request_serializer = NewFreezeSerializer

    @api_operation("calendar", "Get a freeze", name="freezes_read", response=FreezeSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """Returns the freeze and its reason."""
        return Response(self.response_serializer(self.get_period(pk)).data)

    @api_operation(
        "calendar",
        "Update a freeze",
        name="freezes_change",
        body=NewFreezeSerializer,
        response=FreezeSerializer,
        scope=Scope.CHANGES,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Omitted fields keep their values. Requires the same permission as creating the freeze."""
        return self.handle_update(pk)


class RemoveFreezeView(PeriodEndpoint):
    """``freezes/{id}/lift/``."""

    kind = PeriodKind.FREEZE
    response_serializer = FreezeSerializer

    @api_operation(
        "calendar",
        "Remove a freeze",
        name="freezes_lift",
        body=RemovePeriodSerializer,
        response=FreezeSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Removal is permanent. Changes that were waiting for the freeze continue."""
        return self.handle_remove(pk)
