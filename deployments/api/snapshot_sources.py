"""API views to list and retire the snapshot sources of an environment."""

from typing import Any

from django.shortcuts import get_object_or_404
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.viewsets import BaseViewSet, Get, Post
from deployments.actions.change_source import retire_source
from deployments.api.retirement import ClosingSerializer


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


class SnapshotSourceViewSet(BaseViewSet):
    """The snapshot sources of an environment."""

    tag = "environments"
    operation_prefix = "snapshot_sources"
    serializer_class = SnapshotSourceSerializer

    @Get("List an environment's snapshot sources")
    def list(self, request: Request, slug: str, name: str) -> Response:
        """A source is added by its first report. Retired sources are left out."""
        sources = self.get_environment(slug, name).snapshot_sources.active()
        return self.list_response(sources, SnapshotSourceSerializer)

    @Post("Retire a snapshot source", body=ClosingSerializer)
    def retire(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """Closes its findings. Requires `manage_project`."""
        source = get_object_or_404(self.get_environment(slug, name).snapshot_sources, pk=pk)
        retired = retire_source(source, **self.validate_body(ClosingSerializer), by=self.caller)
        return Response(SnapshotSourceSerializer(retired).data)
