"""API for the calendar in a time range, as JSON or iCalendar."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from django.http import HttpResponse
from django.utils import timezone
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import query_parameter
from catalog.api.strict import StrictDateTimeField
from catalog.api.viewsets import BaseViewSet, Get
from releases.api.locks import LockSerializer
from releases.calendar.agenda import AgendaFilter, load_agenda
from releases.calendar.ical_export import ICAL_CONTENT_TYPE, export_ical
from releases.models import PeriodKind
from releases.states import ChangeRequestState

MAX_CALENDAR_RANGE: Final = timedelta(days=100)
"""The longest time range of one response."""
MAX_CHANGES_PER_DAY: Final = 500
"""The most changes per day in one response."""


@extend_schema_serializer(component_name="Planned")
class PeriodOccurrenceSerializer(serializers.Serializer[Any]):
    """One occurrence of a freeze or change window."""

    kind = serializers.ChoiceField(PeriodKind.choices, source="period.kind")
    id = serializers.IntegerField(source="period.pk")
    name = serializers.CharField(source="period.name")
    starts_at = serializers.DateTimeField(source="span.starts")
    ends_at = serializers.DateTimeField(source="span.ends", allow_null=True)
    projects = serializers.ListField(child=serializers.CharField(), source="period.projects")
    tiers = serializers.ListField(child=serializers.CharField(), source="period.tiers")
    environments = serializers.ListField(
        child=serializers.CharField(), source="period.visible_environments"
    )


@extend_schema_serializer(component_name="Held")
class CalendarLockSerializer(LockSerializer):
    """A lock and its environment."""

    project = serializers.CharField(source="environment.project.slug")
    environment = serializers.CharField(source="environment.name")


@extend_schema_serializer(component_name="Dated")
class CalendarChangeSerializer(serializers.Serializer[Any]):
    """A change request with the time it was deployed or is scheduled to start."""

    number = serializers.IntegerField()
    label = serializers.CharField()  # type: ignore[assignment]  # shadows a base class attribute
    at = serializers.DateTimeField(source="moment")
    state = serializers.ChoiceField(ChangeRequestState.choices)
    project = serializers.CharField(source="slug")
    environment = serializers.CharField()
    release = serializers.CharField()


class CalendarSerializer(serializers.Serializer[Any]):
    """The calendar entries in a time range."""

    since = serializers.DateTimeField()
    until = serializers.DateTimeField()
    periods = PeriodOccurrenceSerializer(
        many=True, help_text="Every occurrence of a freeze or change window."
    )
    locks = CalendarLockSerializer(many=True)
    changes = CalendarChangeSerializer(
        many=True, help_text=f"At most {MAX_CHANGES_PER_DAY} per day."
    )


class CalendarViewSet(BaseViewSet):
    """The calendar, as JSON or as an iCalendar file."""

    tag = "calendar"
    serializer_class = CalendarSerializer

    @Get(
        "Get the calendar",
        parameters=[
            query_parameter("from", datetime, "The start of the range. Defaults to now."),
            query_parameter(
                "to",
                datetime,
                f"The end of the range, at most {MAX_CALENDAR_RANGE.days} days after the "
                "start. Defaults to 31 days.",
            ),
            query_parameter("project", str, "Limit the results to the project with this slug."),
        ],
    )
    def read(self, request: Request) -> Response:
        """Returns the freezes, change windows, locks and changes of all projects that you can view."""
        since, until = _parse_time_range(request.query_params)
        agenda_filter = AgendaFilter(project=request.query_params.get("project", ""))
        if agenda_filter.project:
            self.get_project(agenda_filter.project)
        agenda = load_agenda(
            self.caller,
            since=since,
            until=until,
            agenda_filter=agenda_filter,
            zone="UTC",
            max_per_day=MAX_CHANGES_PER_DAY,
        )
        return Response(CalendarSerializer(agenda).data)

    @Get("Get the calendar as iCalendar", response=OpenApiTypes.STR, media_type="text/calendar")
    def file(self, request: Request) -> HttpResponse:
        """To subscribe from a calendar app, create a personal feed URL on the Calendar page."""
        return HttpResponse(export_ical(self.caller), content_type=ICAL_CONTENT_TYPE)


def _parse_time_range(params: Mapping[str, str]) -> tuple[datetime, datetime]:
    """Parse the ``from`` and ``to`` parameters.

    Raises:
        ValidationError: A timestamp or the range is invalid.
    """
    timestamps = {}
    for name in ("from", "to"):
        if params.get(name):
            try:
                timestamps[name] = StrictDateTimeField().run_validation(params[name])
            except serializers.ValidationError as error:
                raise serializers.ValidationError({name: error.detail}) from error
    since = timestamps.get("from") or timezone.now()
    until = timestamps.get("to") or since + timedelta(days=31)
    if not timedelta() < until - since <= MAX_CALENDAR_RANGE:
        raise serializers.ValidationError(
            {"to": [f"Must be after `from` and at most {MAX_CALENDAR_RANGE.days} days later."]}
        )
    return since, until
