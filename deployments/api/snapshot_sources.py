"""API views to list and retire the snapshot sources of an environment."""

from typing import Any

from django.shortcuts import get_object_or_404
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.models import TokenScope as Scope
from deployments.actions.change_source import retire_source
from deployments.api.retirement import ClosingSerializer
from deployments.models.snapshot_source import SnapshotSource


class SnapshotSourceSerializer(serializers.Serializer[Any]):
    """A host or job that reports what runs."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    interval_seconds = serializers.IntegerField()
    reported_at = serializers.DateTimeField()
    is_overdue = serializers.BooleanField()
    artifacts = serializers.ListField(
        child=serializers.CharField(), help_text="The artifacts that it has to report."
    )
    exclude = serializers.ListField(
        source="excluded_patterns",
        child=serializers.CharField(),
        help_text="The patterns that the host left out of its last report.",
    )
    retired_at = serializers.DateTimeField(allow_null=True)


class SnapshotSourcesView(BaseApiView):
    """``projects/{slug}/environments/{name}/snapshot-sources/``."""

    queryset = SnapshotSource.objects.none()

    @api_operation(
        "environments",
        "List an environment's snapshot sources",
        name="snapshot_sources_list",
        response=SnapshotSourceSerializer(many=True),
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """A source is added by its first report. Retired sources are left out."""
        sources = self.get_environment(slug, name).snapshot_sources.active()
        return self.list_response(sources, SnapshotSourceSerializer)


class RetireSourceView(BaseApiView):
    """``projects/{slug}/environments/{name}/snapshot-sources/{id}/retire/``."""

    @api_operation(
        "environments",
        "Retire a snapshot source",
        name="snapshot_sources_retire",
        body=ClosingSerializer,
        response=SnapshotSourceSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """Closes its findings. Requires `manage_project`."""
        source = get_object_or_404(self.get_environment(slug, name).snapshot_sources, pk=pk)
        retired = retire_source(source, **self.validate_body(ClosingSerializer), by=self.caller)
        return Response(SnapshotSourceSerializer(retired).data)
