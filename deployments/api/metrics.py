"""API view for an artifact's metric history in an environment."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.errors import NotFound
from deployments.metrics.series import get_deployed_periods, get_metric_series


class ArrivalSerializer(serializers.Serializer[Any]):
    """The period in which a version was deployed."""

    at = serializers.DateTimeField()
    until = serializers.DateTimeField(
        allow_null=True, help_text="Null if the version is still deployed."
    )
    version = serializers.CharField()
    artifact_version = serializers.IntegerField(source="version_id")
    release = serializers.CharField()
    change_request = serializers.IntegerField(source="number")


class PointSerializer(serializers.Serializer[Any]):
    """A metric value."""

    at = serializers.DateTimeField()
    value = serializers.FloatField()
    version = serializers.CharField()


class CourseSerializer(serializers.Serializer[Any]):
    """The time series of one metric."""

    name = serializers.CharField()
    points = PointSerializer(many=True)


class MeasuredSerializer(serializers.Serializer[Any]):
    """The metrics recorded while the artifact was deployed to the environment."""

    arrivals = ArrivalSerializer(many=True)
    metrics = CourseSerializer(many=True)


class MetricHistoryView(BaseApiView):
    """``projects/{slug}/environments/{name}/metrics/{artifact}/``."""

    @api_operation(
        "environments",
        "Get an artifact's metric history in an environment",
        name="environments_measured",
        response=MeasuredSerializer,
    )
    def get(self, request: Request, slug: str, name: str, artifact: str) -> Response:
        """Returns the values from `metrics` reports for the deployed versions, and their releases."""
        environment = self.get_environment(slug, name)
        periods = get_deployed_periods(environment, artifact)
        if not periods:
            raise NotFound(f"{artifact} has never been deployed to {name}.")
        history = {"arrivals": periods, "metrics": get_metric_series(environment, periods)}
        return Response(MeasuredSerializer(history).data)
