"""API for change windows."""

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
from catalog.models import TokenScope as Scope
from releases.api.periods import (
    NewPeriodSerializer,
    PeriodEndpoint,
    PeriodSerializer,
    RemovePeriodSerializer,
)
from releases.models import PeriodKind


class ChangeWindowSerializer(PeriodSerializer):
    """A change window. In its scope, planned changes start only while a window is open."""


class NewChangeWindowSerializer(NewPeriodSerializer):
    """A change window to create. ``recurrence`` is an RRULE, such as ``FREQ=WEEKLY;BYDAY=TU,TH``."""


class ChangeWindowViewSet(BaseViewSet, PeriodEndpoint):
    """Change windows."""

    tag = "calendar"
    operation_prefix = "change_windows"
    required_scope = Scope.CHANGES
    serializer_class = ChangeWindowSerializer
    kind = PeriodKind.WINDOW
    request_serializer = NewChangeWindowSerializer

    @Get("List change windows")
    def list(self, request: Request) -> Response:
        """Covers the projects you can view, newest first. Use ``standing=true`` to omit removed windows."""
        return self.list_response(self.get_visible_periods(), ChangeWindowSerializer)

    @Post(
        "Create a change window",
        name="change_windows_set",
        body=NewChangeWindowSerializer,
        status=201,
    )
    def create(self, request: Request) -> Response:
        """Planned changes in its scope then start only in a window.

        Requires the same permission as a freeze.
        """
        return self.handle_create()

    @Get("Get a change window")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the change window and its reason."""
        return Response(ChangeWindowSerializer(self.get_period(pk)).data)

    @Patch("Update a change window", body=NewChangeWindowSerializer)
    def change(self, request: Request, pk: int) -> Response:
        """Omitted fields keep their values. Requires the same permission as creating the window."""
        return self.handle_update(pk)

    @Post("Remove a change window", name="change_windows_lift", body=RemovePeriodSerializer)
    def remove(self, request: Request, pk: int) -> Response:
        """Removal is permanent. An environment without change windows accepts changes at any time."""
        return self.handle_remove(pk)
