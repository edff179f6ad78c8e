"""The commits behind Helm values."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.artifact_version_serializers import (
    CommitSerializer,
    build_changed_paths_field,
    build_tag_object_field,
)
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation, query_parameter
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.artifacts.commits import MAX_COMMITS
from releases.contents.values_history import find_deployed_values_commit


class ValuesSourceSerializer(StrictSerializer):
    """Where CI took `values` from. Without it, changed values have an unknown author."""

    repository = StrictCharField(max_length=500, required=False, allow_blank=True)
    commit = StrictCharField(max_length=64)
    authors_since = StrictCharField(
        max_length=64,
        required=False,
        allow_blank=True,
        help_text="The commit from the environment's `values-base/`, if it is an ancestor.",
    )
    commits = serializers.ListField(
        child=CommitSerializer(),
        required=False,
        max_length=MAX_COMMITS,
        help_text="Every commit after `authors_since` or, without it, the file's history. Newest first.",
    )
    changed_paths = build_changed_paths_field()
    tag_object = build_tag_object_field()


class ValuesBaseSerializer(serializers.Serializer[Any]):
    """The commit of the deployed Helm values."""

    commit = serializers.CharField(help_text="Empty if none is known.")


class ValuesBaseView(BaseApiView):
    """``projects/{slug}/environments/{name}/values-base/``."""

    @api_operation(
        "change requests",
        "Get the commit of the deployed Helm values",
        name="change_requests_values_base",
        response=ValuesBaseSerializer,
        parameters=[query_parameter("repository", str, "The URL of the values' repository.")],
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """List the commits after it in the `values_source` of a new change request."""
        environment = self.get_environment(slug, name)
        repository = request.query_params.get("repository", "")
        return Response({"commit": find_deployed_values_commit(environment.pk, repository)})
