"""Shared serializers and base endpoint for freezes and change windows."""

from typing import Any, ClassVar

from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.errors import InvalidInput
from catalog.models import Project, Tier
from catalog.models import TokenScope as Scope
from releases.actions.create_period import create_calendar_period
from releases.actions.remove_period import remove_calendar_period
from releases.actions.update_period import update_calendar_period
from releases.models import Period, PeriodKind


class PeriodSerializer(serializers.Serializer[Any]):
    """A freeze or a change window. An empty list of projects, tiers or environments means all of them."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    reason = serializers.CharField()
    starts_at = serializers.DateTimeField()
    ends_at = serializers.DateTimeField(
        allow_null=True,
        help_text="The end of the first occurrence. Null if it lasts until it is removed.",
    )
    recurrence = serializers.CharField(help_text="An RFC 5545 RRULE, or an empty string.")
    time_zone = serializers.CharField(help_text="The time zone in which the schedule repeats.")
    projects = serializers.ListField(child=serializers.CharField())
    tiers = serializers.ListField(child=serializers.ChoiceField(Tier.choices))
    environments = serializers.ListField(
        child=serializers.CharField(), source="visible_environments"
    )
    created_by = serializers.CharField(source="created_by.username")
    created_at = serializers.DateTimeField()
    lifted_by = serializers.CharField(source="lifted_by.username", allow_null=True, default=None)
    lifted_at = serializers.DateTimeField(allow_null=True)
    why_lifted = serializers.CharField()


class NewPeriodSerializer(StrictSerializer):
    """The fields shared by new freezes and change windows."""

    name = StrictCharField(max_length=100)
    reason = StrictCharField(max_length=2000)
    starts_at = StrictDateTimeField()
    ends_at = StrictDateTimeField(required=False, allow_null=True)
    recurrence = StrictCharField(max_length=200, required=False, allow_blank=True)
    time_zone = StrictCharField(max_length=64, required=False)
    projects = serializers.ListField(
        child=StrictCharField(max_length=63), required=False, max_length=500
    )
    tiers = serializers.ListField(child=StrictChoiceField(Tier.choices), required=False)
    environments = serializers.ListField(
        child=StrictCharField(max_length=63), required=False, max_length=500
    )


@extend_schema_serializer(component_name="LiftPeriod")
class RemovePeriodSerializer(StrictSerializer):
    """The reason for removing a freeze or change window."""

    reason = StrictCharField(max_length=2000)
    together = serializers.BooleanField(
        required=False, help_text="Also remove the other freezes from the same calendar import."
    )


class PeriodFilter(filters.FilterSet):
    standing = filters.BooleanFilter("lifted_at", lookup_expr="isnull")


class PeriodEndpoint(BaseApiView):
    """Base class for freeze and change window endpoints."""

    filterset_class = PeriodFilter
    required_scope = Scope.CHANGES
    kind: ClassVar[PeriodKind]
    serializer_class: type[PeriodSerializer]
    request_serializer: ClassVar[type[NewPeriodSerializer]]

    def get_visible_periods(self) -> Any:
        return Period.objects.with_visible_scope(self.caller).filter(kind=self.kind)

    def get_period(self, pk: int) -> Period:
        period: Period = get_or_not_found(
            self.get_visible_periods().filter(pk=pk), f"no {self.kind.label.lower()} {pk}"
        )
        return period

    def respond_with_period(self, period: Period, status: int = 200) -> Response:
        return Response(self.serializer_class(self.get_period(period.pk)).data, status=status)

    def handle_create(self) -> Response:
        fields = self._resolve_projects(self.validate_body(self.request_serializer))
        return self.respond_with_period(
            create_calendar_period(self.kind, **fields, by=self.caller), status=201
        )

    def handle_update(self, pk: int) -> Response:
        period = self.get_period(pk)
        fields = self._resolve_projects(self.validate_body(self.request_serializer, partial=True))
        return self.respond_with_period(update_calendar_period(period, **fields, by=self.caller))

    def handle_remove(self, pk: int) -> Response:
        return self.respond_with_period(
            remove_calendar_period(
                self.get_period(pk), **self.validate_body(RemovePeriodSerializer), by=self.caller
            )
        )

    def _resolve_projects(self, fields: dict[str, Any]) -> dict[str, Any]:
        if "projects" not in fields:
            return fields
        slugs = set(fields["projects"])
        projects = list(Project.objects.visible_to(self.caller).filter(slug__in=slugs))
        missing = sorted(slugs - {project.slug for project in projects})
        if missing:
            raise InvalidInput.for_field(
                "projects",
                f"Project {missing[0]!r:.80} does not exist, or you do not have permission to view it.",
            )
        return {**fields, "projects": projects}
