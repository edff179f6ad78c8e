"""Everything in the calendar between two moments, as JSON and as iCalendar."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from django.http import HttpResponse
from django.utils import timezone
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call, query
from catalog.api.endpoint import Endpoint
from catalog.api.strict import Moment
from catalog.models import TokenScope as Scope
from releases.api.locks import LockSerializer
from releases.calendar.agenda import Wanted, agenda_of
from releases.calendar.ical import CONTENT_TYPE, calendar_file
from releases.models import PeriodKind
from releases.states import ChangeRequestState

LONGEST: Final = timedelta(days=100)
"""Of the calendar in one answer."""
MOST_CHANGES: Final = 500
"""Of one day in one answer."""


class PlannedSerializer(serializers.Serializer[Any]):
    """One time of a freeze or a change window."""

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


class HeldSerializer(LockSerializer):
    """A lock and where it is."""

    project = serializers.CharField(source="environment.project.slug")
    environment = serializers.CharField(source="environment.name")


class DatedSerializer(serializers.Serializer[Any]):
    """A change request at its moment: when it was done, or when it may begin."""

    number = serializers.IntegerField()
    label = serializers.CharField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    at = serializers.DateTimeField(source="moment")
    state = serializers.ChoiceField(ChangeRequestState.choices)
    project = serializers.CharField(source="slug")
    environment = serializers.CharField()
    release = serializers.CharField()


class CalendarSerializer(serializers.Serializer[Any]):
    """Everything between two moments."""

    since = serializers.DateTimeField()
    until = serializers.DateTimeField()
    periods = PlannedSerializer(
        many=True, help_text="Freezes and change windows, each time of them."
    )
    locks = HeldSerializer(many=True)
    changes = DatedSerializer(many=True, help_text=f"At most {MOST_CHANGES} of each day.")


class CalendarView(Endpoint):
    """``calendar/``."""

    @call(
        "calendar",
        "Read the calendar",
        name="calendar_read",
        answer=CalendarSerializer,
        parameters=[
            query("from", datetime, "From when on; now, unless it is given."),
            query("to", datetime, f"Until when; a month later, and at most {LONGEST.days} days."),
            query("project", str, "Of one project alone."),
        ],
    )
    def get(self, request: Request) -> Response:
        """What is frozen, open, locked, scheduled and done, over all projects that you see."""
        since, until = _between(request.query_params)
        wanted = Wanted(project=request.query_params.get("project", ""))
        if wanted.project:
            self.project(wanted.project)
        found = agenda_of(
            self.caller, since=since, until=until, wanted=wanted, zone="UTC", most=MOST_CHANGES
        )
        return Response(CalendarSerializer(found).data)


class CalendarFileView(Endpoint):
    """``calendar.ics``."""

    @extend_schema(
        tags=["calendar"],
        summary="Read the calendar as iCalendar",
        operation_id="calendar_file",
        responses={(200, "text/calendar"): OpenApiTypes.STR},
        extensions={"x-scope": str(Scope.READ)},
    )
    def get(self, request: Request) -> HttpResponse:
        """For calendar programs each person has an address of their own, on the calendar's page."""
        return HttpResponse(calendar_file(self.caller), content_type=CONTENT_TYPE)


def _between(asked: Mapping[str, str]) -> tuple[datetime, datetime]:
    """Return what ``from`` and ``to`` say.

    Raises:
        ValidationError: one is no time, or they do not fit together.
    """
    moments = {}
    for name in ("from", "to"):
        if asked.get(name):
            try:
                moments[name] = Moment().run_validation(asked[name])
            except serializers.ValidationError as error:
                raise serializers.ValidationError({name: error.detail}) from error
    since = moments.get("from") or timezone.now()
    until = moments.get("to") or since + timedelta(days=31)
    if not timedelta() < until - since <= LONGEST:
        raise serializers.ValidationError(
            {"to": [f"This lies after from, by at most {LONGEST.days} days."]}
        )
    return since, until
