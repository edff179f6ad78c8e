"""API for DORA metrics."""

from datetime import timedelta
from typing import Any, Final

from django.http import Http404
from django.utils import timezone
from drf_spectacular.types import OpenApiTypes
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.dora_metrics.calculation import compute_dora_metrics
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation, query_parameter
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.errors import InvalidInput
from catalog.models import Project, Team, Tier

DEFAULT_PERIOD: Final = timedelta(days=30)


class MeasuresSerializer(serializers.Serializer[Any]):
    """The four DORA metrics. A value is null if there is no data."""

    deployments = serializers.IntegerField(
        help_text="Number of successful deployments, excluding rollbacks."
    )
    per_day = serializers.FloatField()
    lead_seconds = serializers.FloatField(
        allow_null=True, help_text="Lead time: the median time from build to deployment."
    )
    failure_rate = serializers.FloatField(
        allow_null=True,
        help_text="Change failure rate: the share of changes that failed or were rolled back.",
    )
    restore_seconds = serializers.FloatField(
        allow_null=True, help_text="Time to restore: the median time from deployment to rollback."
    )
    waited = serializers.DictField(
        child=serializers.FloatField(),
        help_text=(
            "Total seconds spent waiting for approval (`people`), automation (`machines`), the "
            "schedule (`calendar`) or while `blocked`."
        ),
    )


class DeliveredSerializer(serializers.Serializer[Any]):
    """DORA metrics for all releases, for software-only releases, and for releases with models."""

    begins = serializers.DateTimeField()
    ends = serializers.DateTimeField()
    all = MeasuresSerializer()
    software = MeasuresSerializer()
    models = MeasuresSerializer()


class _AskedSerializer(StrictSerializer):
    """The period, project, team and tier filters."""

    project = StrictCharField(max_length=63, required=False)
    team = StrictCharField(max_length=63, required=False)
    tier = StrictChoiceField(Tier.choices, required=False)

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add ``from`` and ``to``. ``from`` is a Python keyword, so it cannot be an attribute."""
        return {
            **super().get_fields(),
            "from": StrictDateTimeField(required=False),
            "to": StrictDateTimeField(required=False),
        }


class DoraMetricsView(BaseApiView):
    """``delivery/``."""

    @api_operation(
        "delivery",
        "Get DORA metrics",
        name="delivery_read",
        response=DeliveredSerializer,
        parameters=[
            query_parameter("project", str, "Defaults to all projects that you can view."),
            query_parameter("team", str, "Only the projects in which this team has a role."),
            query_parameter("from", OpenApiTypes.DATETIME, "Defaults to 30 days before `to`."),
            query_parameter("to", OpenApiTypes.DATETIME, "Defaults to the current time."),
            query_parameter("tier", str, "Only environments of this tier, such as production."),
        ],
    )
    def get(self, request: Request) -> Response:
        """Returns the four DORA metrics and a breakdown of waiting time."""
        serializer = _AskedSerializer(data=request.query_params.dict())
        serializer.is_valid(raise_exception=True)
        params = serializer.validated_data
        end = params.get("to") or timezone.now()
        start = params.get("from") or end - DEFAULT_PERIOD
        if start >= end:
            raise InvalidInput.for_field("from", "The start of the period must be before its end.")
        projects = Project.objects.visible_to(self.caller)
        if slug := params.get("project"):
            projects = projects.filter(pk=self.get_project(slug).pk)
        if slug := params.get("team"):
            team = Team.objects.filter(slug=slug).first()
            if team is None:
                raise Http404(f"Team {slug} does not exist.")
            projects = projects.for_team(team.pk)
        days = (end - start) / timedelta(days=1)
        metrics_by_kind, _ = compute_dora_metrics(
            list(projects.values_list("pk", flat=True)), start, end, tier=params.get("tier")
        )
        rows = {
            name: {**vars(metrics), "per_day": metrics.deployments / days}
            for name, metrics in metrics_by_kind.items()
        }
        return Response(DeliveredSerializer({"begins": start, "ends": end, **rows}).data)
