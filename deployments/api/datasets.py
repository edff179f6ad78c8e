"""API views for dataset versions and their usage."""

from typing import Any, Final

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.openapi import query_parameter
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get
from deployments.lineage.dataset_usage import MAX_API_RESULTS, get_dataset_usage
from deployments.lineage.dataset_versions import MAX_QUERY_LENGTH, find_dataset_versions
from releases.states import ChangeRequestState

_DIGEST_HELP: Final = (
    "The digest as written by MLflow, a dvc.lock or a report: `md5:…`, `delta:<table "
    "id>@<version>`, or MLflow's eight-digit digest."
)


class DigestSerializer(StrictSerializer):
    """The digest of a dataset version."""

    digest = StrictCharField(max_length=MAX_QUERY_LENGTH)


class NameSerializer(StrictSerializer):
    """The name of a dataset."""

    name = StrictCharField(max_length=MAX_QUERY_LENGTH)


class NamedStateSerializer(serializers.Serializer[Any]):
    """A dataset version, and the number of runs, lock files and reports that reference it."""

    name = serializers.CharField()
    digest = serializers.CharField()
    named = serializers.IntegerField()


class StateSerializer(serializers.Serializer[Any]):
    """The requested dataset version, or one derived from it."""

    name = serializers.CharField(help_text="Empty for the requested version.")
    digest = serializers.CharField()
    made_from = serializers.CharField(help_text="Empty for the requested version.")


class UseSerializer(serializers.Serializer[Any]):
    """An artifact version built from the dataset version."""

    artifact_version = serializers.IntegerField(source="pk")
    project = serializers.CharField()
    name = serializers.CharField()
    through = serializers.ListField(
        child=serializers.CharField(),
        help_text="The datasets that link the two, each with its source.",
    )
    url = serializers.CharField(help_text="The URL of the version's page.")


class PlaceServedSerializer(serializers.Serializer[Any]):
    """An artifact version that is currently deployed to an environment."""

    artifact_version = serializers.IntegerField(source="use.pk")
    name = serializers.CharField(source="use.name")
    project = serializers.CharField(source="use.project")
    environment = serializers.CharField()
    release = serializers.CharField()
    change_request = serializers.CharField(source="label")
    since = serializers.DateTimeField(allow_null=True)


class ComingSerializer(serializers.Serializer[Any]):
    """An unfinished change request that would deploy affected versions."""

    change_request = serializers.CharField(source="label")
    state = serializers.ChoiceField(ChangeRequestState.choices)
    project = serializers.CharField()
    environment = serializers.CharField()
    release = serializers.CharField()
    names = serializers.ListField(child=serializers.CharField())


class UsesSerializer(serializers.Serializer[Any]):
    """The usage of a dataset version. `remarks` lists uncertainties and omissions."""

    digest = serializers.CharField()
    names = serializers.ListField(child=serializers.CharField())
    states = StateSerializer(many=True)
    serving = PlaceServedSerializer(many=True)
    coming = ComingSerializer(many=True)
    versions = UseSerializer(many=True)
    remarks = serializers.ListField(child=serializers.CharField())


class NamedStatesSerializer(serializers.Serializer[Any]):
    """The versions of a dataset, newest first."""

    states = NamedStateSerializer(many=True)


class DatasetViewSet(BaseViewSet):
    """The versions of datasets, and their usage."""

    tag = "lineage"
    operation_prefix = "data"

    @Get(
        "List the versions of a dataset",
        response=NamedStatesSerializer,
        parameters=[
            query_parameter("name", str, "The dataset name used by MLflow, a dvc.lock or a report.")
        ],
    )
    def states(self, request: Request) -> Response:
        """Returns every digest recorded for the dataset in the projects you can view."""
        name = _validate_query(NameSerializer, request)["name"]
        result = find_dataset_versions(name, reader=self.caller, limit=MAX_API_RESULTS)
        states = [
            {"name": state.name, "digest": state.digest, "named": count} for state, count in result
        ]
        return Response({"states": NamedStateSerializer(states, many=True).data})

    @Get(
        "Get the usage of a dataset version",
        response=UsesSerializer,
        parameters=[query_parameter("digest", str, _DIGEST_HELP)],
    )
    def uses(self, request: Request) -> Response:
        """Covers the projects you can view. Deployed and pending versions are never truncated."""
        digest = _validate_query(DigestSerializer, request)["digest"]
        result = get_dataset_usage(digest, reader=self.caller, limit=MAX_API_RESULTS)
        return Response(UsesSerializer(result).data)


def _validate_query(
    serializer_class: type[serializers.Serializer[Any]], request: Request
) -> dict[str, Any]:
    serializer = serializer_class(data=request.query_params)
    serializer.is_valid(raise_exception=True)
    return dict(serializer.validated_data)
