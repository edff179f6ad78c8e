"""REST API for configuration as code."""

from dataclasses import asdict
from typing import Any, Final

from django.conf import settings
from django.urls import path, reverse
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.body_limits import RequestTooLarge
from catalog.api.config_changes import ConfigDiffSerializer
from catalog.api.openapi import query_parameter
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.db.validation import check_text
from catalog.models import ApiToken
from catalog.models import TokenScope as Scope
from portal.configuration.apply import apply_configuration
from portal.configuration.export import export_configuration
from portal.configuration.run import Change, Run

MAX_BYTES: Final = 1024 * 1024
MAX_FILES: Final = 500


class ConfigurationExportSerializer(serializers.Serializer[Any]):
    """The exported configuration."""

    content = serializers.CharField(help_text="A YAML document.")


class ConfigurationFileSerializer(StrictSerializer):
    """A YAML file. The name is used only in messages."""

    name = StrictCharField(max_length=500)
    content = StrictCharField(allow_blank=True, trim_whitespace=False)


class ConfigurationRequestSerializer(StrictSerializer):
    """The files of one configuration, together at most 1 MB."""

    files = serializers.ListField(
        child=ConfigurationFileSerializer(), min_length=1, max_length=MAX_FILES
    )
    prune = serializers.BooleanField(
        required=False,
        help_text="Remove the environments, memberships and bindings that the listed projects omit.",
    )


class ConfigurationDifferenceSerializer(serializers.Serializer[Any]):
    """A difference between the files and the stored configuration."""

    action = serializers.CharField(help_text="One of create, update, remove.")
    type = serializers.CharField(help_text="The kind of object, such as environment.")
    name = serializers.CharField()
    file = serializers.CharField()
    line = serializers.IntegerField()
    diff = ConfigDiffSerializer(many=True)
    status = serializers.CharField(help_text="One of immediate, needs_approval, deferred.")
    note = serializers.CharField()
    config_change = serializers.IntegerField(
        allow_null=True, help_text="The configuration change that waits for a second person."
    )
    url = serializers.CharField(allow_null=True, help_text="Its review page.")


class ConfigurationWarningSerializer(serializers.Serializer[Any]):
    """A remark about a line that does not prevent applying the files."""

    file = serializers.CharField()
    line = serializers.IntegerField()
    path = serializers.CharField()
    message = serializers.CharField()


class ConfigurationReviewSerializer(serializers.Serializer[Any]):
    """Configuration changes that a second person can decide together."""

    id = serializers.UUIDField()
    url = serializers.CharField()


class ConfigurationResultSerializer(serializers.Serializer[Any]):
    """The changes that were made, or that would be made."""

    changes = ConfigurationDifferenceSerializer(many=True)
    warnings = ConfigurationWarningSerializer(many=True)
    reviews = ConfigurationReviewSerializer(
        many=True, help_text="A change that was already proposed stays in its earlier review."
    )
    token_can_apply = serializers.BooleanField(
        help_text="False if the token lacks the admin scope."
    )


class ConfigurationViewSet(BaseViewSet):
    """Configuration as code."""

    tag = "configuration"
    serializer_class = ConfigurationResultSerializer

    @Get(
        "Export the configuration as YAML",
        response=ConfigurationExportSerializer,
        parameters=[query_parameter("project", str, "Only this project and what it uses.")],
    )
    def export(self, request: Request) -> Response:
        """Contains the projects that you can see, and no credentials."""
        slug = check_text("project", request.query_params.get("project", ""), max_length=63)
        return Response({"content": export_configuration(self.caller, slug)})

    @Post(
        "Preview the changes of configuration files",
        body=ConfigurationRequestSerializer,
        scope=Scope.READ,
    )
    def plan(self, request: Request) -> Response:
        """Changes nothing. Returns the changes or the errors that applying the files would."""
        return self.run(is_plan=True)

    @Post("Apply configuration files", body=ConfigurationRequestSerializer)
    def apply(self, request: Request) -> Response:
        """Each change requires its usual permission. After an error, nothing is changed.

        An error response lists `problems`, each with `file`, `line`, `path`, `message` and `code`.
        """
        return self.run(is_plan=False)

    def run(self, *, is_plan: bool) -> Response:
        """Plan or apply the files in the request."""
        fields = self.validate_body(ConfigurationRequestSerializer)
        if sum(len(file["content"].encode()) for file in fields["files"]) > MAX_BYTES:
            raise RequestTooLarge(
                "The files exceed the limit of 1 MB. Apply fewer projects at once."
            )
        run = apply_configuration(**fields, is_plan=is_plan, by=self.caller)
        token = self.request.auth
        result = {
            "changes": [_serialize_change(run, change) for change in run.changes],
            "warnings": [asdict(warning) for warning in sorted(run.warnings)],
            "reviews": [
                {"id": pk, "url": settings.PUBLIC_URL + reverse("catalog:config-review", args=[pk])}
                for pk in run.find_reviews()
            ],
            "token_can_apply": not isinstance(token, ApiToken) or Scope.ADMIN in token.scopes,
        }
        return Response(ConfigurationResultSerializer(result).data)


def _serialize_change(run: Run, change: Change) -> dict[str, Any]:
    file, line = run.source.locate(change.path)
    proposal = change.config_change
    return {
        **vars(change),
        "file": file,
        "line": line,
        "diff": change.diff,
        "config_change": proposal.pk if proposal else None,
        "url": f"{settings.PUBLIC_URL}{proposal.get_absolute_url()}" if proposal else None,
    }


urlpatterns = [
    path("config/", ConfigurationViewSet.as_route("export")),
    path("config/plan/", ConfigurationViewSet.as_route("plan")),
    path("config/apply/", ConfigurationViewSet.as_route("apply")),
]
