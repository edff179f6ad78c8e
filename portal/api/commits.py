"""API endpoint for the commits between the deployed versions and a requested release."""

from dataclasses import asdict
from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.errors import NotFound
from portal.change_requests.detail import ChangeRequestDetail


class CommitSerializer(serializers.Serializer[Any]):
    """A commit and the artifacts that include it."""

    id = serializers.CharField()
    title = serializers.CharField()
    repository = serializers.CharField()
    artifacts = serializers.ListField(child=serializers.CharField())


class ReferenceSerializer(serializers.Serializer[Any]):
    """A pull request or a ticket."""

    name = serializers.CharField(help_text="The display reference, such as #12.")
    title = serializers.CharField()
    url = serializers.CharField()
    kind = serializers.CharField()


class CommitsSerializer(serializers.Serializer[Any]):
    """The commits that a release adds to and removes from the environment."""

    new = CommitSerializer(many=True)
    taken_back = CommitSerializer(many=True)
    merged = ReferenceSerializer(
        many=True,
        help_text="The pull requests that merged the commits, as reported by the Git provider.",
    )
    tickets = ReferenceSerializer(
        many=True, help_text="The tickets that the pull requests reference."
    )
    unlisted = serializers.ListField(
        child=serializers.CharField(),
        help_text="Artifacts for which CI did not report all commits.",
    )
    notes = serializers.ListField(
        child=serializers.CharField(),
        help_text="Messages about information that the Git provider could not supply.",
    )


class ChangeRequestCommitsView(BaseApiView):
    """``change-requests/{number}/commits/``."""

    @api_operation(
        "change requests",
        "List the commits of a change request",
        name="change_request_commits",
        response=CommitsSerializer,
    )
    def get(self, request: Request, number: int) -> Response:
        """Compares with the deployed versions or, after deployment, with the previous ones."""
        detail = ChangeRequestDetail.load(number, self.caller)
        if detail is None:
            raise NotFound(f"Change request CR-{number} was not found.")
        return Response(asdict(detail.commits))
