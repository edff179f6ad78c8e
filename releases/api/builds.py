"""API that finds the current build of a label, for jobs that know only their tag or commit."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.artifacts.rebuilds import find_current_rebuilds
from releases.history.current_build import LabelBuilds


class BuildQuerySerializer(serializers.Serializer[Any]):
    """The job that looks for its build."""

    version = serializers.CharField(help_text="The label of the first build.")
    environment = serializers.CharField(default="", help_text="Where the job deploys.")
    rollback = serializers.BooleanField(default=False, help_text="Select a build that ran there.")
    commit = serializers.CharField(default="", help_text="Required for `accepted_by`.")
    build_url = serializers.CharField(default="", help_text="Prefer this run's artifact versions.")


class AcceptingRequestSerializer(serializers.Serializer[Any]):
    """The request with which production approved or deployed a build of the commit, or that has a waiver."""

    number = serializers.IntegerField(source="request.number")
    release = serializers.CharField(source="request.release.version")
    environment = serializers.CharField(source="request.environment.name")
    deployed_at = serializers.DateTimeField(source="request.deployed_at", allow_null=True)
    is_waiver = serializers.BooleanField(help_text="Whether only a waiver keeps the build.")


class CurrentBuildSerializer(serializers.Serializer[Any]):
    """The current build of a label."""

    release = serializers.CharField(allow_null=True, help_text="The version to request or deploy.")
    newest_release = serializers.CharField(allow_null=True)
    rebuilt_versions = serializers.DictField(
        child=serializers.IntegerField(),
        help_text="The ID of the newest version of each rebuilt artifact, by name.",
    )
    accepted_by = AcceptingRequestSerializer(allow_null=True)


class CurrentBuildView(BaseApiView):
    """``projects/{slug}/current-build/``."""

    @api_operation(
        "releases",
        "Find the current build of a version",
        name="releases_current_build",
        response=CurrentBuildSerializer,
        parameters=[BuildQuerySerializer],
    )
    def get(self, request: Request, slug: str) -> Response:
        """Another person's or an unconfirmed credential's rebuild never replaces CI's build."""
        project, serializer = (
            self.get_project(slug),
            BuildQuerySerializer(data=request.query_params),
        )
        serializer.is_valid(raise_exception=True)
        query = serializer.validated_data
        builds, commit = LabelBuilds(project, query["version"], self.caller), query["commit"]
        rebuilt = find_current_rebuilds(project, query["version"], self.caller, query["build_url"])
        result = {
            "release": builds.select(query["environment"], is_rollback=query["rollback"]),
            "newest_release": builds.newest,
            "rebuilt_versions": {row.artifact.name: row.pk for row in rebuilt},
            "accepted_by": builds.find_acceptance(commit) if commit else None,
        }
        return Response(CurrentBuildSerializer(result).data)
