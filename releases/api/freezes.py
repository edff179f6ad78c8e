"""API for freezes."""

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictChoiceField
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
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


class FreezeViewSet(BaseViewSet, PeriodEndpoint):
    """Freezes."""

    tag = "calendar"
    operation_prefix = "freezes"
    required_scope = Scope.CHANGES
    serializer_class = FreezeSerializer
    kind = PeriodKind.FREEZE
    request_serializer = NewFreezeSerializer

    @Get("List freezes")
    def list(self, request: Request) -> Response:
        """Covers the projects you can view, newest first. Use ``standing=true`` to omit removed freezes."""
        return self.list_response(self.get_visible_periods(), FreezeSerializer)

    @Post("Create a freeze", name="freezes_set", body=NewFreezeSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires ``manage_calendar`` in each project, or ``manage_whole_calendar`` if none are given."""
        return self.handle_create()

    @Get("Get a freeze")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the freeze and its reason."""
        return Response(FreezeSerializer(self.get_period(pk)).data)

    @Patch("Update a freeze", body=NewFreezeSerializer)
    def change(self, request: Request, pk: int) -> Response:
        """Omitted fields keep their values. Requires the same permission as creating the freeze."""
        return self.handle_update(pk)

    @Post("Remove a freeze", name="freezes_lift", body=RemovePeriodSerializer)
    def remove(self, request: Request, pk: int) -> Response:
        """Removal is permanent. Changes that were waiting for the freeze continue."""
        return self.handle_remove(pk)
