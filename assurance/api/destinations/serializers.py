"""Serializers for streaming destinations."""

from typing import Any, Final

from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers

from assurance.api.strict import RejectUnknownFieldsSerializer
from assurance.destinations.actions.pause import MAX_REASON_LENGTH
from assurance.destinations.actions.retry import MAX_INDEXES
from audit.streaming.lag import StreamingLag
from audit.streaming.models import BodyLayout, Destination, DestinationKind, RecordFormat
from audit.streaming.spec import MAX_NAME_LENGTH, MAX_URL_LENGTH

MAX_BIGINT: Final = 2**63 - 1
_MAX_FILE_NAME_LENGTH: Final = 100
_SECRET_FILE_HELP: Final = "The name of a file in STREAMING_SECRETS_DIR, not the secret itself."  # noqa: S105 -- a sentence, no secret


class LagSerializer(serializers.Serializer[Any]):
    """How far the destination is behind the signed log."""

    entries = serializers.IntegerField()
    seconds = serializers.FloatField(help_text="Age of the oldest entry that has not been sent.")
    dead_letters = serializers.IntegerField()


class TestSerializer(serializers.Serializer[Any]):
    """The most recent test event."""

    asked_at = serializers.DateTimeField(source="test_asked_at", allow_null=True)
    done_at = serializers.DateTimeField(source="test_done_at", allow_null=True)
    succeeded = serializers.BooleanField(source="test_succeeded", allow_null=True)
    result = serializers.CharField(source="test_result")


class DestinationSerializer(serializers.Serializer[Any]):
    """A streaming destination. Only a webhook's host is shown, because its path may be secret."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    kind = serializers.ChoiceField(DestinationKind.choices)
    format = serializers.ChoiceField(RecordFormat.choices)
    layout = serializers.ChoiceField(BodyLayout.choices)
    place = serializers.CharField()
    signing_secret = serializers.CharField()
    authorization_secret = serializers.CharField()
    ca_file = serializers.CharField()
    certificate_file = serializers.CharField()
    key_file = serializers.CharField()
    is_paused = serializers.BooleanField()
    paused_because = serializers.CharField()
    next_index = serializers.IntegerField(
        help_text="All entries before this index have been acknowledged."
    )
    delivered = serializers.IntegerField()
    delivered_at = serializers.DateTimeField(allow_null=True)
    failures = serializers.IntegerField(help_text="Number of consecutive failed deliveries.")
    trouble = serializers.CharField(
        help_text="The last delivery error. Empty if the last delivery succeeded."
    )
    not_before = serializers.DateTimeField(allow_null=True)
    test = TestSerializer(source="*")
    lag = serializers.SerializerMethodField()

    @extend_schema_field(LagSerializer)
    def get_lag(self, destination: Destination) -> Any:
        """Return the lag that the view prefetched for all rows."""
        lag_by_id: dict[int, StreamingLag] = self.context["lags"]
        return LagSerializer(lag_by_id.get(destination.pk, StreamingLag())).data


class _SetUpSerializer(RejectUnknownFieldsSerializer):
    format = serializers.ChoiceField(RecordFormat.choices, required=False)
    layout = serializers.ChoiceField(BodyLayout.choices, required=False)
    url = serializers.CharField(
        required=False, allow_blank=True, max_length=MAX_URL_LENGTH, help_text="The webhook URL."
    )
    host = serializers.CharField(required=False, allow_blank=True, max_length=253)
    port = serializers.IntegerField(
        required=False,
        allow_null=True,
        min_value=1,
        max_value=65_535,
        help_text="Defaults to 6514.",
    )
    file_name = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text="A file name in STREAMING_ROOT.",
    )
    signing_secret = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text=_SECRET_FILE_HELP,
    )
    authorization_secret = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text=_SECRET_FILE_HELP,
    )
    ca_file = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text=_SECRET_FILE_HELP,
    )
    certificate_file = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text=_SECRET_FILE_HELP,
    )
    key_file = serializers.CharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text=_SECRET_FILE_HELP,
    )


class NewDestinationSerializer(_SetUpSerializer):
    """A new destination. Set ``url`` for a webhook, ``host`` for syslog or ``file_name`` for a file."""

    name = serializers.CharField(max_length=MAX_NAME_LENGTH)
    kind = serializers.ChoiceField(DestinationKind.choices)
    start = serializers.ChoiceField(
        ["beginning", "now"],
        required=False,
        help_text="Defaults to `beginning`, the first entry of the log.",
    )


class DestinationChangesSerializer(_SetUpSerializer):
    """The fields to update. Omitted fields are unchanged, and the kind cannot be changed."""

    name = serializers.CharField(max_length=MAX_NAME_LENGTH, required=False)


class PauseSerializer(RejectUnknownFieldsSerializer):
    """The reason for pausing."""

    why = serializers.CharField(max_length=MAX_REASON_LENGTH)


class ReplaySerializer(RejectUnknownFieldsSerializer):
    """The position to replay from."""

    from_index = serializers.IntegerField(
        min_value=0, max_value=MAX_BIGINT, help_text="The index of the first entry to resend."
    )


class SendAgainSerializer(RejectUnknownFieldsSerializer):
    """The undelivered events to retry. Defaults to all."""

    indexes = serializers.ListField(
        child=serializers.IntegerField(min_value=0, max_value=MAX_BIGINT),
        required=False,
        min_length=1,
        max_length=MAX_INDEXES,
    )


class SentAgainSerializer(serializers.Serializer[Any]):
    """The number of events queued for retry."""

    count = serializers.IntegerField()


class DismissSerializer(SendAgainSerializer):
    """The undelivered events to dismiss (all by default) and the reason."""

    why = serializers.CharField(max_length=MAX_REASON_LENGTH)


class DismissedSerializer(serializers.Serializer[Any]):
    """The number of dismissed events."""

    count = serializers.IntegerField()


class DeadLetterSerializer(serializers.Serializer[Any]):
    """An entry that the destination permanently rejected."""

    index = serializers.IntegerField()
    type = serializers.CharField(source="event_type")
    reason = serializers.CharField()
    tries = serializers.IntegerField()
    refused_at = serializers.DateTimeField()
    again_at = serializers.DateTimeField(allow_null=True)
