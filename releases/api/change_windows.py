"""API for change windows."""

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import api_operation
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


class ChangeWindowsView(PeriodEndpoint):
    """``change-windows/``."""

    kind = PeriodKind.WINDOW
    response_serializer = ChangeWindowSerializer
    request_serializer = NewChangeWindowSerializer

    @api_operation(
        "calendar",
        "List change windows",
        name="change_windows_list",
        response=ChangeWindowSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Covers the projects you can view, newest first. Use ``standing=true`` to omit removed windows."""
        return self.list_response(self.get_visible_periods(), self.response_serializer)

    @api_operation(
        "calendar",
        "Create a change window",
        name="change_windows_set",
        body=NewChangeWindowSerializer,
        response=ChangeWindowSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request) -> Response:
        """Planned changes in its scope then start only in a window.

        Requires the same permission as a freeze.
        """
        return self.handle_create()


class ChangeWindowView(PeriodEndpoint):
    """``change-windows/{id}/``."""

    kind = PeriodKind.WINDOW
    response_serializer = ChangeWindowSerializer
    request_serializer = NewChangeWindowSerializer

    @api_operation(
        "calendar",
        "Get a change window",
        name="change_windows_read",
        response=ChangeWindowSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Returns the change window and its reason."""
        return Response(self.response_serializer(self.get_period(pk)).data)

    @api_operation(
        "calendar",
        "Update a change window",
        name="change_windows_change",
        body=NewChangeWindowSerializer,
        response=ChangeWindowSerializer,
        scope=Scope.CHANGES,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Omitted fields keep their values. Requires the same permission as creating the window."""
        return self.handle_update(pk)


class RemoveChangeWindowView(PeriodEndpoint):
    """``change-windows/{id}/lift/``."""

    kind = PeriodKind.WINDOW
    response_serializer = ChangeWindowSerializer

    @api_operation(
        "calendar",
        "Remove a change window",
        name="change_windows_lift",
        body=RemovePeriodSerializer,
        response=ChangeWindowSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Removal is permanent. An environment without change windows accepts changes at any time."""
        return self.handle_remove(pk)
