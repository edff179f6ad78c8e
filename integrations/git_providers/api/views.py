"""API endpoints for a project's repositories."""

from typing import Any

from django.shortcuts import get_object_or_404
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Patch, Post
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.actions.set_release_branches import set_release_branches
from integrations.git_providers.models import Repository
from integrations.git_providers.registry import get_git_providers

_PROVIDER_CHOICES = [(name, provider.title) for name, provider in get_git_providers().items()]


class RepositorySerializer(serializers.Serializer[Any]):
    """A repository at a Git provider. The token is never included."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    forge = serializers.ChoiceField(_PROVIDER_CHOICES)
    address = serializers.CharField()
    tickets = serializers.CharField()
    gitlab_url = serializers.CharField()
    release_branches = serializers.ListField(
        source="explicit_branches",
        child=serializers.CharField(),
        allow_null=True,
        help_text="The branches whose reviews count. Null, for an older connection, accepts all.",
    )
    review_error = serializers.CharField(
        help_text="What to change if the token cannot read reviews."
    )
    trouble = serializers.CharField(help_text="The error from the last failed request, if any.")
    looked_at = serializers.DateTimeField(
        allow_null=True, help_text="When the Git provider last responded."
    )
    confirmed = serializers.BooleanField(
        source="is_confirmed", help_text="Whether its reviews count for code review gates."
    )
    config_change = serializers.IntegerField(
        source="missing_confirmation_id",
        allow_null=True,
        help_text="The configuration change that confirms it. Null once it is confirmed.",
    )
    created_at = serializers.DateTimeField()


class NewRepositorySerializer(StrictSerializer):
    """A repository to add."""

    address = StrictCharField(
        max_length=300, help_text="The repository's URL, such as https://github.com/acme/api."
    )
    forge = StrictChoiceField(
        _PROVIDER_CHOICES,
        required=False,
        help_text="The Git provider. Required if it cannot be detected from the host name.",
    )
    secret = StrictCharField(
        max_length=100,
        required=False,
        help_text="The project secret, or file in NOTIFICATION_SECRETS_DIR, with a read token.",
    )
    tickets = StrictCharField(
        max_length=300,
        required=False,
        help_text="The URL prefix of tickets in an external tracker, without the ticket number.",
    )
    gitlab_url = StrictCharField(
        max_length=300,
        required=False,
        help_text="GitLab's own URL, if it is installed under a path.",
    )
    release_branches = serializers.ListField(
        child=StrictCharField(max_length=200),
        required=False,
        allow_empty=False,
        help_text="By default, the default branch and the one chosen in the setup wizard.",
    )


class RepositoryChangesSerializer(StrictSerializer):
    """A repository's new settings."""

    release_branches = serializers.ListField(
        child=StrictCharField(max_length=200),
        allow_empty=False,
        help_text="Names, or patterns such as release/*. HEAD is the default branch.",
    )


class RepositoryViewSet(BaseViewSet):
    """The repositories of a project."""

    tag = "projects"
    operation_prefix = "repositories"
    serializer_class = RepositorySerializer

    @Get("List a project's repositories")
    def list(self, request: Request, slug: str) -> Response:
        """Includes the connection status of each repository."""
        rows = self.get_project(slug).repositories.active().with_confirmation()
        return self.list_response(rows.select_related("project"), RepositorySerializer)

    @Post("Add a repository", body=NewRepositorySerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Gatehouse fetches the commits, pull requests and tickets of each change request from it."""
        project = self.get_project(slug)
        repository = add_repository(
            project, **self.validate_body(NewRepositorySerializer), by=self.caller
        )
        return Response(RepositorySerializer(repository).data, status=201)

    @Patch("Set a repository's release branches", body=RepositoryChangesSerializer)
    def update(self, request: Request, pk: int) -> Response:
        """Adding a branch needs a second person if the project has a protected environment."""
        get_object_or_404(Repository.objects.visible_to(self.caller).active(), pk=pk)
        changes = self.validate_body(RepositoryChangesSerializer)
        return Response(
            RepositorySerializer(set_release_branches(pk, **changes, by=self.caller)).data
        )

    @Delete("Remove a repository", name="repositories_delete", status=204)
    def destroy(self, request: Request, pk: int) -> Response:
        """Gatehouse stops querying the Git provider for this repository."""
        remove_repository(pk, by=self.caller)
        return Response(status=204)
