"""Serializers for the GitHub App."""

from typing import Any

from rest_framework import serializers

from catalog.api.strict import MAX_ID, StrictCharField, StrictChoiceField, StrictSerializer
from catalog.secrets.stored import MAX_VALUE_LENGTH
from common.github_access import AppGrant
from integrations.github_app.models import GitHubApp, get_webhook_url


class GitHubAppSerializer(serializers.Serializer[Any]):
    """The registered App. Secrets are never included."""

    url = serializers.CharField()
    app_id = serializers.IntegerField()
    webhook_url = serializers.SerializerMethodField()
    error = serializers.CharField(
        source="trouble", help_text="Why the last search for missed webhooks failed, if it did."
    )

    def get_webhook_url(self, _app: GitHubApp) -> str:
        """Return the URL to enter in the App's settings."""
        return get_webhook_url()


class GitHubAppSettingsSerializer(StrictSerializer):
    """The App's settings. Both secrets are required for a new URL or App ID."""

    app_id = serializers.IntegerField(min_value=1, max_value=MAX_ID)
    url = StrictCharField(
        max_length=200,
        required=False,
        help_text="The URL of a GitHub Enterprise Server. Initially https://github.com.",
    )
    private_key = StrictCharField(max_length=MAX_VALUE_LENGTH, required=False, write_only=True)
    webhook_secret = StrictCharField(max_length=MAX_VALUE_LENGTH, required=False, write_only=True)


class GitHubAppCheckSerializer(serializers.Serializer[Any]):
    """One check of the connection test."""

    name = serializers.CharField()
    passed = serializers.BooleanField()
    problem = serializers.CharField(help_text="The cause and the fix. Empty if the check passed.")


class GitHubAppTestSerializer(serializers.Serializer[Any]):
    """The result of the connection test."""

    passed = serializers.BooleanField()
    checks = GitHubAppCheckSerializer(many=True)


class GitHubRepositorySerializer(serializers.Serializer[Any]):
    """A repository that a project may use the App for."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    repository = serializers.CharField(source="name")
    repository_id = serializers.IntegerField(help_text="GitHub's ID for the repository.")
    environment_prefix = serializers.CharField()
    grants = serializers.ListField(child=serializers.CharField(), help_text="Its write access.")
    gate = serializers.IntegerField(source="connection_id", help_text="The CI gate's ID.")
    created_at = serializers.DateTimeField()


class NewGitHubRepositorySerializer(StrictSerializer):
    """A repository to assign."""

    project = StrictCharField(max_length=63)
    repository = StrictCharField(max_length=200, help_text="owner/name")
    environment_prefix = StrictCharField(
        max_length=64,
        required=False,
        allow_blank=True,
        help_text="For a repository that several projects share: the project owns the GitHub "
        "environments whose names start with this.",
    )
    grants = serializers.ListField(
        child=StrictChoiceField([grant.value for grant in AppGrant]),
        required=False,
        max_length=len(AppGrant),
        help_text="Write access: `triggers` starts workflows, and `gitops` pushes commits and manages "
        "pull requests. If omitted, the current access stays.",
    )
