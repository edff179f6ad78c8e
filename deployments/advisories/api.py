"""API views for the advisory feeds."""

from http import HTTPStatus
from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post, Put
from deployments.advisories.actions import configure_feeds, request_sync, require_feed_administrator
from deployments.advisories.models import MAX_URL_LENGTH, FeedSettings


class AdvisoryFeedSettingsSerializer(StrictSerializer):
    enabled = serializers.BooleanField()
    osv_url = StrictCharField(
        max_length=MAX_URL_LENGTH,
        required=False,
        allow_blank=True,
        help_text="The folder that contains `<ecosystem>/all.zip`.",
    )
    kev_url = StrictCharField(
        max_length=MAX_URL_LENGTH,
        required=False,
        allow_blank=True,
        help_text="The KEV catalog's JSON file.",
    )


class AdvisorySyncSerializer(StrictSerializer):
    accept_removals = serializers.BooleanField(
        default=False,
        help_text="Accept a download that lacks many known records. Their matches become unknown.",
    )


class AdvisoryFeedSerializer(serializers.Serializer[Any]):
    name = serializers.CharField(help_text="An OSV ecosystem, or `KEV`.")
    status = serializers.CharField(help_text="`pending`, `current`, `stale` or `failed`.")
    synced_at = serializers.DateTimeField(allow_null=True)
    records = serializers.IntegerField()
    skipped = serializers.IntegerField(help_text="The number of unreadable records.")
    error = serializers.CharField(allow_blank=True)


class AdvisoryFeedsSerializer(serializers.Serializer[Any]):
    enabled = serializers.BooleanField()
    osv_url = serializers.CharField()
    kev_url = serializers.CharField()
    synced_at = serializers.DateTimeField(
        allow_null=True, help_text="When a sync last ended with every feed current."
    )
    syncing = serializers.BooleanField(source="is_syncing")
    feeds = AdvisoryFeedSerializer(many=True)


def _respond(status: int = HTTPStatus.OK) -> Response:
    return Response(AdvisoryFeedsSerializer(FeedSettings.load()).data, status)


class AdvisoryFeedViewSet(BaseViewSet):
    """The advisory feeds of the installation."""

    tag = "inventory"
    operation_prefix = "advisory_feeds"
    serializer_class = AdvisoryFeedsSerializer

    @Get("Get the advisory feeds", name="advisory_feeds_get")
    def read(self, request: Request) -> Response:
        """The settings, and the status of each feed in use. Superusers only."""
        require_feed_administrator(self.caller)
        return _respond()

    @Put("Configure the advisory feeds", body=AdvisoryFeedSettingsSerializer)
    def set(self, request: Request) -> Response:
        """An omitted URL stays as it is, and an empty one stands for the public feed. Superusers only."""
        configure_feeds(**self.validate_body(AdvisoryFeedSettingsSerializer), by=self.caller)
        return _respond()

    @Post("Sync the advisory feeds", body=AdvisorySyncSerializer, status=202)
    def sync(self, request: Request) -> Response:
        """The sync runs in the background until `syncing` is false. Superusers only."""
        request_sync(**self.validate_body(AdvisorySyncSerializer), by=self.caller)
        return _respond(HTTPStatus.ACCEPTED)
