"""Subscriptions and deliveries in JSON."""

from typing import Any

from rest_framework import serializers

from catalog.api.strict import Choice, StrictSerializer, Text
from integrations.notifications.ending import place_of
from integrations.notifications.models import LONGEST_ADDRESS, DeliveryState, Pace, Subscription
from integrations.notifications.registry import known_channels, known_kinds


class SubscriptionSerializer(serializers.Serializer[Any]):
    """A receiver and what it is told of; never its secret."""

    id = serializers.IntegerField()
    channel = serializers.CharField()
    place = serializers.SerializerMethodField(help_text="Where it leads, without secrets.")
    secret = serializers.CharField(help_text="Name of its file.")
    events = serializers.ListField(child=serializers.CharField())
    options = serializers.DictField(child=serializers.CharField())
    pace = serializers.ChoiceField(Pace.choices)
    only_mine = serializers.BooleanField(
        help_text="Whether it tells of what concerns its owner only."
    )
    owner = serializers.CharField(source="owner.username")
    project = serializers.CharField(source="project.slug", default=None, allow_null=True)
    environment = serializers.CharField(source="environment.name", default=None, allow_null=True)
    created_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    ended_because = serializers.CharField()
    paused_at = serializers.DateTimeField(
        allow_null=True,
        help_text="When the user who added it lost access. Nothing is sent until it is confirmed.",
    )
    trouble = serializers.CharField(
        help_text="Why the last call came to nothing; empty if it did not."
    )
    confirmed_at = serializers.DateTimeField(
        allow_null=True, help_text="When a message was last taken."
    )

    def get_place(self, subscription: Subscription) -> str:
        """Return it."""
        return str(place_of(subscription))


class NewSubscriptionSerializer(StrictSerializer):
    """Who is to be told, of what."""

    channel = Choice([(name, each.title) for name, each in known_channels().items()])
    events = serializers.ListField(
        child=Choice([(name, each.title) for name, each in known_kinds().items()]),
        min_length=1,
        max_length=100,
    )
    address = Text(
        max_length=LONGEST_ADDRESS,
        required=False,
        allow_blank=True,
        help_text="For e-mail (yours if you leave it out) and webhooks.",
    )
    secret = Text(
        max_length=100,
        required=False,
        allow_blank=True,
        help_text="Name of a file in NOTIFICATION_SECRETS_DIR, never its content.",
    )
    options = serializers.DictField(
        child=Text(max_length=1000),
        required=False,
        help_text="Texts by name, for channels that take some: columns of ServiceNow.",
    )
    pace = Choice(Pace.choices, required=False)
    project = Text(max_length=63, required=False, help_text="Every project unless you name one.")
    environment = Text(max_length=63, required=False)


class SubscriptionChangesSerializer(StrictSerializer):
    """What is to be different."""

    events = serializers.ListField(
        child=Choice([(name, each.title) for name, each in known_kinds().items()]),
        required=False,
        max_length=100,
    )
    address = Text(max_length=LONGEST_ADDRESS, required=False, allow_blank=True)
    secret = Text(max_length=100, required=False, allow_blank=True)
    options = serializers.DictField(
        child=Text(max_length=1000),
        required=False,
        help_text="Texts by name, for channels that take some: columns of ServiceNow.",
    )
    pace = Choice(Pace.choices, required=False)


class DeliverySerializer(serializers.Serializer[Any]):
    """One message to one receiver, and what came of it."""

    id = serializers.IntegerField()
    subscription = serializers.IntegerField(source="subscription_id")
    message_id = serializers.CharField(help_text="The webhook-id; stays when it is sent again.")
    kind = serializers.CharField()
    subject = serializers.CharField()
    state = serializers.ChoiceField(DeliveryState.choices)
    created_at = serializers.DateTimeField()
    due_at = serializers.DateTimeField()
    done_at = serializers.DateTimeField(allow_null=True)
    tries = serializers.IntegerField()
    answer = serializers.CharField(
        help_text="What the receiver said last, or why it did not leave."
    )
