"""Serializers for subscriptions and deliveries."""

from typing import Any

from rest_framework import serializers

from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from integrations.notifications.lifecycle import describe_destination
from integrations.notifications.models import (
    MAX_ADDRESS_LENGTH,
    DeliveryState,
    Frequency,
    Subscription,
)
from integrations.notifications.registry import get_channels, get_notification_types


class SubscriptionSerializer(serializers.Serializer[Any]):
    """A destination and the events it receives. The secret's value is never included."""

    id = serializers.IntegerField()
    channel = serializers.CharField()
    place = serializers.SerializerMethodField(
        help_text="A description of the destination, without secrets."
    )
    secret = serializers.CharField(help_text="The name of the secret file.")
    events = serializers.ListField(child=serializers.CharField())
    options = serializers.DictField(child=serializers.CharField())
    pace = serializers.ChoiceField(Frequency.choices)
    only_mine = serializers.BooleanField(
        help_text="Whether it covers only events that involve its owner."
    )
    owner = serializers.CharField(source="owner.username")
    project = serializers.CharField(source="project.slug", default=None, allow_null=True)
    environment = serializers.CharField(source="environment.name", default=None, allow_null=True)
    created_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    ended_because = serializers.CharField()
    paused_at = serializers.DateTimeField(
        allow_null=True,
        help_text="When the user who added it lost access. Nothing is sent until it is resumed.",
    )
    trouble = serializers.CharField(help_text="The error from the last failed delivery, if any.")
    confirmed_at = serializers.DateTimeField(
        allow_null=True, help_text="When a message was last delivered."
    )

    def get_place(self, subscription: Subscription) -> str:
        return str(describe_destination(subscription))


class NewSubscriptionSerializer(StrictSerializer):
    """A new subscription."""

    channel = StrictChoiceField([(name, channel.title) for name, channel in get_channels().items()])
    events = serializers.ListField(
        child=StrictChoiceField(
            [(name, kind.title) for name, kind in get_notification_types().items()]
        ),
        min_length=1,
        max_length=100,
    )
    address = StrictCharField(
        max_length=MAX_ADDRESS_LENGTH,
        required=False,
        allow_blank=True,
        help_text="The email address (defaults to yours) or the webhook URL.",
    )
    secret = StrictCharField(
        max_length=100,
        required=False,
        allow_blank=True,
        help_text="The name of a project secret or of a file in NOTIFICATION_SECRETS_DIR, not its content.",
    )
    options = serializers.DictField(
        child=StrictCharField(max_length=1000),
        required=False,
        help_text="Channel-specific options, such as ServiceNow columns or a webhook's `cdevents`.",
    )
    pace = StrictChoiceField(Frequency.choices, required=False)
    project = StrictCharField(max_length=63, required=False, help_text="Defaults to all projects.")
    environment = StrictCharField(max_length=63, required=False)


class SubscriptionChangesSerializer(StrictSerializer):
    """The fields to update."""

    events = serializers.ListField(
        child=StrictChoiceField(
            [(name, kind.title) for name, kind in get_notification_types().items()]
        ),
        required=False,
        max_length=100,
    )
    address = StrictCharField(max_length=MAX_ADDRESS_LENGTH, required=False, allow_blank=True)
    secret = StrictCharField(max_length=100, required=False, allow_blank=True)
    options = serializers.DictField(
        child=StrictCharField(max_length=1000),
        required=False,
        help_text="Channel-specific options, such as ServiceNow columns or a webhook's `cdevents`.",
    )
    pace = StrictChoiceField(Frequency.choices, required=False)


class DeliverySerializer(serializers.Serializer[Any]):
    """One message to one destination, and its outcome."""

    id = serializers.IntegerField()
    subscription = serializers.IntegerField(source="subscription_id")
    message_id = serializers.CharField(
        help_text="The `webhook-id` header. Unchanged when the message is resent."
    )
    kind = serializers.CharField()
    subject = serializers.CharField()
    state = serializers.ChoiceField(DeliveryState.choices)
    created_at = serializers.DateTimeField()
    due_at = serializers.DateTimeField()
    done_at = serializers.DateTimeField(allow_null=True)
    tries = serializers.IntegerField()
    answer = serializers.CharField(
        help_text="The destination's last response, or why the message was not sent."
    )
