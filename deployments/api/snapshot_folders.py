"""The API view that tells a host what to compare its folders with."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictSerializer
from catalog.models import TokenScope as Scope
from deployments.actions.report_snapshot import require_reporter
from deployments.sources.folders import list_expected_folders


class FolderQuerySerializer(StrictSerializer):
    """What to return about each folder."""

    with_files = serializers.BooleanField(
        default=False, help_text="Whether to fill in `files` and `uris`."
    )


class ExpectedFolderSerializer(serializers.Serializer[Any]):
    """A version of a folder that is deployed, or whose deployment was started recently."""

    artifact = serializers.CharField()
    digest = serializers.CharField(help_text="Report it for a folder that has `compared_digest`.")
    is_deployed = serializers.BooleanField()
    exclude = serializers.ListField(child=serializers.CharField())
    compared_digest = serializers.CharField(help_text="The digest without the excluded paths.")
    file_count = serializers.IntegerField(
        allow_null=True, help_text="Without the excluded paths. Null if no files were registered."
    )
    files = serializers.ListField(
        help_text="The `path`, `size` and `sha256` of a deployed version's compared files."
    )
    uris = serializers.ListField(
        child=serializers.CharField(), help_text="Where sources last reported the artifact."
    )


class ExpectedFoldersSerializer(serializers.Serializer[Any]):
    """The deployed versions come first."""

    folders = ExpectedFolderSerializer(many=True)


class SnapshotFoldersView(BaseApiView):
    """``projects/{slug}/environments/{name}/snapshots/folders/``."""

    required_scope = Scope.SNAPSHOTS

    @api_operation(
        "environments",
        "Get the folders that a snapshot is compared with",
        name="snapshots_folders",
        body=FolderQuerySerializer,
        response=ExpectedFoldersSerializer,
        scope=Scope.SNAPSHOTS,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Changes nothing. It is the first step of a report, and requires the same permission."""
        environment = self.get_environment(slug, name)
        require_reporter(environment, self.caller)
        folders = list_expected_folders(environment, **self.validate_body(FolderQuerySerializer))
        return Response({"folders": [folder._asdict() for folder in folders]})
