"""API endpoints for a project's repositories."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.api.strict import Choice, StrictSerializer, Text
from catalog.models import TokenScope as Scope
from integrations.forges.actions.forget_repository import forget_repository
from integrations.forges.actions.name_repository import name_repository
from integrations.forges.models import Repository
from integrations.forges.registry import known_forges

_FORGES = [(name, provider.title) for name, provider in known_forges().items()]


class RepositorySerializer(serializers.Serializer[Any]):
    """A repository at a Git provider. The token is never included."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    forge = serializers.ChoiceField(_FORGES)
    address = serializers.CharField()
    tickets = serializers.CharField()
    trouble = serializers.CharField(help_text="The error from the last failed request, if any.")
    looked_at = serializers.DateTimeField(
        allow_null=True, help_text="When the Git provider last responded."
    )
    created_at = serializers.DateTimeField()


class NewRepositorySerializer(StrictSerializer):
    """A repository to add."""

    address = Text(
        max_length=300, help_text="The repository's URL, such as https://github.com/acme/api."
    )
    forge = Choice(
        _FORGES,
        required=False,
        help_text="The Git provider. Required if it cannot be detected from the host name.",
    )
    secret = Text(
        max_length=100,
        required=False,
        help_text="Name of the file in NOTIFICATION_SECRETS_DIR that contains a read token.",
    )
    tickets = Text(
        max_length=300,
        required=False,
        help_text="The URL prefix of tickets in an external tracker, without the ticket number.",
    )


class RepositoriesView(Endpoint):
    """``projects/{slug}/repositories/``."""

    queryset = Repository.objects.none()

    @call(
        "projects",
        "List a project's repositories",
        name="repositories_list",
        answer=RepositorySerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Includes the connection status of each repository."""
        rows = self.project(slug).repositories.standing()
        return self.listed(rows.select_related("project"), RepositorySerializer)

    @call(
        "projects",
        "Add a repository",
        name="repositories_create",
        body=NewRepositorySerializer,
        answer=RepositorySerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Gatehouse fetches the commits, pull requests and tickets of each change request from it."""
        project = self.project(slug)
        repository = name_repository(project, **self.body(NewRepositorySerializer), by=self.caller)
        return Response(RepositorySerializer(repository).data, status=201)


class RepositoryView(Endpoint):
    """``repositories/{id}/``."""

    @call(
        "projects",
        "Remove a repository",
        name="repositories_delete",
        status=204,
        scope=Scope.ADMIN,
    )
    def delete(self, request: Request, pk: int) -> Response:
        """Gatehouse stops querying the Git provider for this repository."""
        forget_repository(pk, by=self.caller)
        return Response(status=204)
