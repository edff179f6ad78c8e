"""API that compares a challenger model version with the champion."""

from dataclasses import asdict
from decimal import Decimal
from typing import Any

from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation, query_parameter
from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion
from releases.gates.checks import ReproducibilityCheck
from releases.gates.measurements import MetricMeasurement
from releases.gates.reproducibility import run_reproducibility_checks
from releases.model_review.comparison.comparison import (
    MetricChange,
    MetricComparisonRow,
    ModelVersionComparison,
)
from releases.model_review.comparison.pages import compare_in_environment, is_comparable
from releases.model_review.comparison.version_data import ModelVersionData

_CHANGE_TYPES = ["added", "changed", "removed", "unchanged"]


@extend_schema_serializer(component_name="Side")
class ComparedVersionSerializer(serializers.Serializer[Any]):
    """One of the two compared versions."""

    id = serializers.IntegerField()
    artifact = serializers.CharField()
    version = serializers.CharField()
    digest = serializers.CharField()


@extend_schema_serializer(component_name="Serving")
class DeployedChampionSerializer(ComparedVersionSerializer):
    """The version that is deployed in the environment."""

    release = serializers.CharField()
    change_request = serializers.IntegerField()
    since = serializers.DateTimeField(allow_null=True)


@extend_schema_serializer(component_name="Measure")
class MeasurementSerializer(serializers.Serializer[Any]):
    """A measurement. ``value`` is null if the tool reported a non-number such as ``NaN``."""

    value = serializers.FloatField(allow_null=True)
    said = serializers.CharField()
    source = serializers.CharField()  # type: ignore[assignment]  # shadows a base class attribute
    n = serializers.IntegerField(allow_null=True)
    dataset = serializers.CharField()
    dataset_name = serializers.CharField(
        help_text="Set if `dataset` is the digest of a named dataset."
    )


@extend_schema_serializer(component_name="MetricLine")
class MetricComparisonSerializer(serializers.Serializer[Any]):
    """A metric for the whole dataset (``slice`` is empty) or for one ``attribute=value`` slice."""

    metric = serializers.CharField()
    slice = serializers.CharField()
    greater_is_better = serializers.BooleanField(allow_null=True)
    challenger = MeasurementSerializer(allow_null=True)
    champion = MeasurementSerializer(allow_null=True)
    difference = serializers.FloatField(allow_null=True)
    relative = serializers.FloatField(allow_null=True)
    change = serializers.ChoiceField([str(kind) for kind in MetricChange])
    on_other_data = serializers.BooleanField()


@extend_schema_serializer(component_name="ValueLine")
class ValueChangeSerializer(serializers.Serializer[Any]):
    """A training parameter or a property of the code."""

    name = serializers.CharField()
    change = serializers.ChoiceField(_CHANGE_TYPES)
    old = serializers.CharField()
    new = serializers.CharField()


@extend_schema_serializer(component_name="DataLine")
class DatasetChangeSerializer(serializers.Serializer[Any]):
    """A dataset. Digest strength is `strong` (identifies the content), `weak` or `none`.

    If ``change`` is ``unknown``, ``sentence`` explains why the datasets cannot be compared.
    """

    name = serializers.CharField()
    context = serializers.CharField()  # type: ignore[assignment]  # shadows a base class attribute
    change = serializers.ChoiceField([*_CHANGE_TYPES, "unknown"])
    sentence = serializers.CharField()
    old_said_by = serializers.CharField()
    new_said_by = serializers.CharField()
    old_digest = serializers.CharField()
    old_strength = serializers.CharField()
    new_digest = serializers.CharField()
    new_strength = serializers.CharField()


class CheckSerializer(serializers.Serializer[Any]):
    """An item of the reproducibility checklist."""

    name = serializers.CharField()
    title = serializers.CharField()
    outcome = serializers.CharField()
    sentence = serializers.CharField()
    satisfied_by = serializers.CharField()


class ComparisonSerializer(serializers.Serializer[Any]):
    """A version compared with the deployed version. ``champion`` is null if none is deployed."""

    environment = serializers.CharField()
    challenger = ComparedVersionSerializer()
    champion = DeployedChampionSerializer(allow_null=True)
    is_same = serializers.BooleanField()
    metrics = MetricComparisonSerializer(many=True)
    slices = MetricComparisonSerializer(many=True)
    parameters = ValueChangeSerializer(many=True)
    datasets = DatasetChangeSerializer(many=True)
    code = ValueChangeSerializer(many=True)
    reproducibility = CheckSerializer(many=True)


def serialize_comparison(comparison: ModelVersionComparison, environment: str) -> dict[str, Any]:
    serving, challenger = comparison.serving, comparison.challenger
    champion = serving and {
        **_serialize_version(serving.version),
        "release": serving.release,
        "change_request": serving.number,
        "since": serving.since,
    }
    document = {
        "environment": environment,
        "challenger": _serialize_version(challenger.version),
        "champion": champion,
        "is_same": comparison.is_same,
        "metrics": [_serialize_metric(line) for line in comparison.metrics],
        "slices": [_serialize_metric(line) for line in comparison.slices],
        "parameters": [asdict(line) for line in comparison.parameters],
        "datasets": [asdict(line) for line in comparison.data],
        "code": [asdict(line) for line in comparison.code],
        "reproducibility": _serialize_checklist(challenger),
    }
    return dict(ComparisonSerializer(document).data)


class VersionComparisonView(BaseApiView):
    """``artifact-versions/{id}/comparison/``."""

    @api_operation(
        "artifact versions",
        "Compare a model version with the deployed version",
        name="artifact_version_comparison",
        response=ComparisonSerializer,
        parameters=[
            query_parameter(
                "environment",
                str,
                "Defaults to the last environment in promotion order that runs a different version.",
            )
        ],
    )
    def get(self, request: Request, pk: int) -> Response:
        """Returns both versions' metrics, slices, parameters, datasets and code. Only for models."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        version = get_or_not_found(
            visible.filter(pk=pk).select_related("artifact__project"), f"no artifact version {pk}"
        )
        environment_name = request.query_params.get("environment", "")
        result = (
            compare_in_environment(version, environment_name) if is_comparable(version) else None
        )
        if result is None or (
            environment_name and environment_name not in result.environment.names
        ):
            raise InvalidInput.for_field(
                "environment", self._describe_error(version, environment_name)
            )
        return Response(serialize_comparison(result.comparison, result.environment.name))

    def _describe_error(self, version: ArtifactVersion, environment_name: str) -> str:
        if not is_comparable(version):
            return "This artifact is not a model. Only model versions can be compared."
        problem = (
            f"no environment {environment_name[:63]!r}" if environment_name else "no environments"
        )
        return f"The project has {problem}."


def _serialize_version(version: ArtifactVersion) -> dict[str, Any]:
    return {
        "id": version.pk,
        "artifact": version.artifact.name,
        "version": version.version,
        "digest": version.digest,
    }


def _serialize_metric(line: MetricComparisonRow) -> dict[str, Any]:
    return {
        "metric": line.metric,
        "slice": line.slice,
        "greater_is_better": line.greater_is_better,
        "challenger": _serialize_measure(line.challenger),
        "champion": _serialize_measure(line.champion),
        "difference": _to_float(line.difference),
        "relative": _to_float(line.relative),
        "change": str(line.change),
        "on_other_data": line.on_other_data,
    }


def _serialize_measure(measure: MetricMeasurement | None) -> dict[str, Any] | None:
    if measure is None:
        return None
    return {
        "value": _to_float(measure.value),
        "said": measure.raw_value,
        "source": measure.source,
        "n": measure.n,
        "dataset": measure.dataset,
        "dataset_name": measure.dataset_name,
    }


def _serialize_checklist(details: ModelVersionData) -> list[dict[str, Any]]:
    if details.record is None:
        return []
    return [
        asdict(check)
        for check in run_reproducibility_checks(details.provenance, ReproducibilityCheck())
    ]


def _to_float(value: Decimal | None) -> float | None:
    return None if value is None else float(value)
