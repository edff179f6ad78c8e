"""API for importing a model version without waiting for the next sync."""

from typing import Any

from drf_spectacular.utils import OpenApiParameter
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from models_registry.actions.request_model_sync import request_model_sync
from models_registry.sync.lookup import ImportState, get_import_status


class NewModelImportSerializer(StrictSerializer):
    """A version of a model or prompt."""

    model = StrictCharField(
        max_length=500, help_text="The name in the registry, or `REGISTRY:NAME`."
    )
    version = serializers.IntegerField(min_value=1, max_value=2**31 - 1)


class ModelImportSerializer(serializers.Serializer[Any]):
    """The progress of a version's import."""

    state = serializers.ChoiceField(ImportState.choices)
    message = serializers.CharField()
    model_version = serializers.IntegerField(source="version.pk", allow_null=True)
    artifact_version = serializers.IntegerField(
        source="version.artifact_version_id", allow_null=True
    )


class ModelImportViewSet(BaseViewSet):
    """The import of one model version."""

    tag = "models"
    operation_prefix = "model_import"
    required_scope = Scope.RELEASES
    serializer_class = ModelImportSerializer

    @Get(
        "Get the import status of a model version",
        parameters=[
            OpenApiParameter("model", str, required=True),
            OpenApiParameter("version", int, required=True),
        ],
    )
    def read(self, request: Request, slug: str) -> Response:
        """Finds the version by its name and number in the registry."""
        project = self.get_project(slug)
        query = NewModelImportSerializer(data=request.query_params.dict())
        query.is_valid(raise_exception=True)
        fields = query.validated_data
        status = get_import_status(project, fields["model"], fields["version"])
        return Response(ModelImportSerializer(status).data)

    @Post(
        "Import a model version now",
        name="model_import_request",
        body=NewModelImportSerializer,
        status=202,
    )
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``seal_release``. Syncs the model. Poll with GET while the state is ``pending``."""
        project = self.get_project(slug)
        fields = self.validate_body(NewModelImportSerializer)
        request_model_sync(project, fields["model"], fields["version"], by=self.caller)
        status = get_import_status(project, fields["model"], fields["version"])
        return Response(ModelImportSerializer(status).data, status=202)
