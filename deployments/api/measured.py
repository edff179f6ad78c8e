"""API view for an artifact's metric history in an environment."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.errors import NotFound
from deployments.measured.courses import arrivals_of, courses_of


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


class MeasuredView(Endpoint):
    """``projects/{slug}/environments/{name}/metrics/{artifact}/``."""

    @call(
        "environments",
        "Get an artifact's metric history in an environment",
        name="environments_measured",
        answer=MeasuredSerializer,
    )
    def get(self, request: Request, slug: str, name: str, artifact: str) -> Response:
        """Returns the values from `metrics` reports for the deployed versions, and their releases."""
        environment = self.environment(slug, name)
        periods = arrivals_of(environment, artifact)
        if not periods:
            raise NotFound(f"{artifact} has never been deployed to {name}.")
        history = {"arrivals": periods, "metrics": courses_of(environment, periods)}
        return Response(MeasuredSerializer(history).data)
