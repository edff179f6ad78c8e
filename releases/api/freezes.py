"""API for freezes."""

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.strict import Choice
from catalog.models import TokenScope as Scope
from releases.api.periods import (
    NewPeriodSerializer,
    PeriodEndpoint,
    PeriodSerializer,
    RemovePeriodSerializer,
)
from releases.calendar.periods import LET_THROUGH
from releases.models import PeriodKind, UnderWay


class FreezeSerializer(PeriodSerializer):
    """A freeze. No deployments start in its scope while it is active."""

    allows = serializers.ListField(child=serializers.ChoiceField(list(map(str, LET_THROUGH))))
    under_way = serializers.ChoiceField(
        UnderWay.choices,
        help_text="What happens to deployments that are in progress when the freeze starts.",
    )


class NewFreezeSerializer(NewPeriodSerializer):
    """A freeze to create. Without ``ends_at``, it lasts until it is removed."""

    allows = serializers.ListField(child=Choice(list(map(str, LET_THROUGH))), required=False)
    under_way = Choice(UnderWay.choices, required=False)


class FreezesView(PeriodEndpoint):
    """``freezes/``."""

    kind = PeriodKind.FREEZE
    response_serializer = FreezeSerializer
    request_serializer = NewFreezeSerializer

    @call("calendar", "List freezes", name="freezes_list", answer=FreezeSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Covers the projects you can view, newest first. Use ``standing=true`` to omit removed freezes."""
        return self.listed(self.visible(), self.response_serializer)

    @call(
        "calendar",
        "Create a freeze",
        name="freezes_set",
        body=NewFreezeSerializer,
        answer=FreezeSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request) -> Response:
        """Requires ``manage_calendar`` in each project, or ``manage_whole_calendar`` if none are given."""
        return self.made()


class FreezeView(PeriodEndpoint):
    """``freezes/{id}/``."""

    kind = PeriodKind.FREEZE
    response_serializer = FreezeSerializer
    request_serializer = NewFreezeSerializer

    @call("calendar", "Get a freeze", name="freezes_read", answer=FreezeSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """Returns the freeze and its reason."""
        return Response(self.response_serializer(self.found(pk)).data)

    @call(
        "calendar",
        "Update a freeze",
        name="freezes_change",
        body=NewFreezeSerializer,
        answer=FreezeSerializer,
        scope=Scope.CHANGES,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Omitted fields keep their values. Requires the same permission as creating the freeze."""
        return self.changed(pk)


class LiftFreezeView(PeriodEndpoint):
    """``freezes/{id}/lift/``."""

    kind = PeriodKind.FREEZE
    response_serializer = FreezeSerializer

    @call(
        "calendar",
        "Remove a freeze",
        name="freezes_lift",
        body=RemovePeriodSerializer,
        answer=FreezeSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Removal is permanent. Changes that were waiting for the freeze continue."""
        return self.lifted(pk)
