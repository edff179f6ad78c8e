"""Configuration changes that need a second person."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.decide_config_change import (
    MAX_COMMENT_LENGTH,
    approve_config_change,
    reject_config_change,
)
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import ConfigChange, ConfigChangeState


class ConfigDiffSerializer(serializers.Serializer[Any]):
    """One changed field. Null means that the field is absent."""

    field = serializers.CharField()
    before = serializers.CharField(allow_null=True)
    after = serializers.CharField(allow_null=True)


class AffectedEnvironmentSerializer(serializers.Serializer[Any]):
    """A protected environment that a change affects."""

    project = serializers.CharField(source="project.slug")
    name = serializers.CharField()


class ConfigChangeSerializer(serializers.Serializer[Any]):
    """A proposed change to a protected environment or a baseline policy."""

    id = serializers.IntegerField()
    state = serializers.CharField(help_text=f"One of {', '.join(ConfigChangeState.values)}.")
    summary = serializers.CharField()
    project = serializers.CharField(source="project.slug", default=None, allow_null=True)
    environments = AffectedEnvironmentSerializer(source="visible_environments", many=True)
    diff = ConfigDiffSerializer(source="changed_fields", many=True)
    proposed_by = serializers.CharField(source="proposed_by.username")
    proposed_at = serializers.DateTimeField()
    decided_by = serializers.CharField(source="decided_by.username", default=None, allow_null=True)
    decided_at = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField()
    review = serializers.UUIDField(
        allow_null=True, help_text="Shared by the changes that were proposed together."
    )


class ConfigDecisionSerializer(StrictSerializer):
    """An optional comment on the decision."""

    comment = StrictCharField(max_length=MAX_COMMENT_LENGTH, required=False, allow_blank=True)


class ConfigChangeFilter(filters.FilterSet):
    """Filters for the list."""

    state = filters.ChoiceFilter(choices=ConfigChangeState.choices)
    project = filters.CharFilter(field_name="project__slug")
    review = filters.UUIDFilter()


class ConfigChangeViewSet(BaseViewSet):
    """Configuration changes and the decisions on them."""

    tag = "config-changes"
    serializer_class = ConfigChangeSerializer
    filterset_class = ConfigChangeFilter

    @Get("List configuration changes")
    def list(self, request: Request) -> Response:
        """Newest first."""
        return self.list_response(
            ConfigChange.objects.for_display(self.caller), ConfigChangeSerializer
        )

    @Get("Get a configuration change")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the diff."""
        return Response(ConfigChangeSerializer(self.get_change(pk)).data)

    @Post("Approve and apply a configuration change", body=ConfigDecisionSerializer)
    def approve(self, request: Request, pk: int) -> Response:
        """Returns 403 to the proposer, and 409 if the configuration has changed since the proposal.

        The state stays `pending` while a reviewer of another affected project has yet to approve.
        """
        change = self.get_change(pk)
        approve_config_change(
            change, **self.validate_body(ConfigDecisionSerializer), by=self.caller
        )
        return Response(ConfigChangeSerializer(self.get_change(pk)).data)

    @Post("Reject a configuration change", body=ConfigDecisionSerializer)
    def reject(self, request: Request, pk: int) -> Response:
        """The proposer can use this to withdraw the change."""
        change = self.get_change(pk)
        reject_config_change(change, **self.validate_body(ConfigDecisionSerializer), by=self.caller)
        return Response(ConfigChangeSerializer(self.get_change(pk)).data)

    def get_change(self, pk: int) -> ConfigChange:
        """Return the change, or raise ``NotFound`` if the caller cannot see it."""
        visible = ConfigChange.objects.for_display(self.caller)
        return get_or_not_found(visible.filter(pk=pk), f"no configuration change {pk}")
