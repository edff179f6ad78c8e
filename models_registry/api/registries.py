"""API for model registries and their sync status."""

from typing import Any

from django.conf import settings
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.request_sync import request_sync
from models_registry.models import Registry, SyncPhase, SyncResult
from models_registry.models.registry import REGISTRY_SETTINGS
from models_registry.models.registry_kind import DEFAULT_KIND, get_registry_kinds
from models_registry.sync.webhooks import build_webhook_url


class SyncSerializer(serializers.Serializer[Any]):
    """A registry's sync progress and last result."""

    phase = serializers.ChoiceField(SyncPhase.choices)
    done = serializers.IntegerField(help_text="Items completed in the current phase.")
    total = serializers.IntegerField(help_text="0 if unknown.")
    result = serializers.ChoiceField(SyncResult.choices, help_text="How the last sync ended.")
    sentence = serializers.CharField()
    began_at = serializers.DateTimeField(allow_null=True)
    ended_at = serializers.DateTimeField(allow_null=True)
    succeeded_at = serializers.DateTimeField(allow_null=True)
    due_at = serializers.DateTimeField()
    failures = serializers.IntegerField(help_text="Number of consecutive failures.")
    models_seen = serializers.IntegerField()
    versions_seen = serializers.IntegerField()


class RegistrySerializer(serializers.Serializer[Any]):
    """A model registry. Secrets are mounted files, and only their names are stored."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    name = serializers.CharField()
    kind = serializers.CharField()
    tracking_url = serializers.CharField()
    service = serializers.CharField(
        help_text="`databricks` or `sagemaker` if the URL names that MLflow service, or else empty."
    )
    endpoint_url = serializers.CharField()
    workspace = serializers.CharField()
    name_pattern = serializers.CharField()
    credentials = serializers.CharField()
    webhook_secret = serializers.CharField()
    webhook_url = serializers.SerializerMethodField(
        help_text="The URL for MLflow webhooks. Active if webhook_secret is set."
    )
    is_active = serializers.BooleanField()
    created_at = serializers.DateTimeField()
    sync = SyncSerializer()

    def get_webhook_url(self, registry: Registry) -> str:
        """Return the registry's webhook URL."""
        return build_webhook_url(registry, settings.PUBLIC_URL)


class RegistryChangeSerializer(StrictSerializer):
    """The editable fields of a registry."""

    tracking_url = StrictCharField(max_length=500, required=False)
    endpoint_url = StrictCharField(
        max_length=500,
        required=False,
        allow_blank=True,
        help_text="Where to reach Databricks or SageMaker MLflow, if not at its public address.",
    )
    workspace = StrictCharField(
        max_length=63,
        required=False,
        allow_blank=True,
        help_text="The MLflow workspace, if the server has workspaces.",
    )
    name_pattern = StrictCharField(max_length=500, required=False)
    credentials = StrictCharField(max_length=100, required=False, allow_blank=True)
    webhook_secret = StrictCharField(max_length=100, required=False, allow_blank=True)
    is_active = serializers.BooleanField(required=False)


class NewRegistrySerializer(RegistryChangeSerializer):
    """A registry to add."""

    name = StrictCharField(max_length=63)
    kind = StrictCharField(
        max_length=40,
        default=DEFAULT_KIND,
        help_text=f"One of: {', '.join(get_registry_kinds())}. Cannot be changed later.",
    )
    tracking_url = StrictCharField(
        max_length=500, help_text="The registry's URL, or the ARN of a SageMaker MLflow server."
    )


class RegistryFilter(filters.FilterSet):
    """Filters for registries."""

    class Meta:
        model = Registry
        fields = ["name", "is_active"]


class RegistryViewSet(BaseViewSet):
    """The model registries of a project."""

    tag = "model registries"
    serializer_class = RegistrySerializer
    filterset_class = RegistryFilter

    @Get("List a project's model registries")
    def list(self, request: Request, slug: str) -> Response:
        """Includes the sync status of each registry."""
        rows = Registry.objects.filter(project=self.get_project(slug))
        return self.list_response(rows.select_related("project", "sync"), RegistrySerializer)

    @Post("Add a model registry", body=NewRegistrySerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``. Queues the first sync."""
        project = self.get_project(slug)
        fields = self.validate_body(NewRegistrySerializer)
        name, kind = fields.pop("name"), fields.pop("kind")
        registry = create_registry(project, name, RegistrySpec(**fields), kind=kind, by=self.caller)
        return Response(RegistrySerializer(registry).data, status=201)

    @Get("Get a model registry")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the sync status."""
        return Response(RegistrySerializer(self._get_registry(pk)).data)

    @Patch("Update a model registry", body=RegistryChangeSerializer)
    def change(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. Imported models are kept even if they no longer match the patterns."""
        registry = self._get_registry(pk)
        current = {name: getattr(registry, name) for name in REGISTRY_SETTINGS}
        changes = self.validate_body(RegistryChangeSerializer, partial=True)
        change_registry(registry, RegistrySpec(**{**current, **changes}), by=self.caller)
        return Response(RegistrySerializer(self._get_registry(pk)).data)

    @Post("Sync a registry now", status=202)
    def sync(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. Poll the registry for progress."""
        request_sync(self._get_registry(pk), by=self.caller)
        return Response(RegistrySerializer(self._get_registry(pk)).data, status=202)

    def _get_registry(self, pk: int) -> Registry:
        rows = Registry.objects.visible_to(self.caller).select_related("project", "sync")
        return get_or_not_found(rows.filter(pk=pk), f"no model registry {pk}")
