"""Serializers for the conditions of validations and approvals."""

import json
from typing import Any

from rest_framework import serializers

from catalog.api.strict import StrictCharField, StrictDateField, StrictSerializer
from releases.models.validation import MAX_CONDITION_LENGTH
from releases.validation.conditions import MAX_CONDITIONS, NewCondition


class NewConditionSerializer(StrictSerializer):
    """Follow-up work that is required by a date."""

    text = StrictCharField(max_length=MAX_CONDITION_LENGTH)
    owner = StrictCharField(max_length=300, help_text="The username of a project member.")
    due_on = StrictDateField(help_text="The last day, in UTC.")

    def to_internal_value(self, data: Any) -> NewCondition:
        """Accept an object, or its JSON text in a multipart request."""
        if isinstance(data, str):
            try:
                data = json.loads(data)
            except ValueError, RecursionError:
                raise serializers.ValidationError(
                    "Send each condition as a JSON object with text, owner and due_on."
                ) from None
        return NewCondition(**super().to_internal_value(data))


def build_conditions_field(help_text: str) -> serializers.ListField:
    return serializers.ListField(
        child=NewConditionSerializer(),
        required=False,
        max_length=MAX_CONDITIONS,
        help_text=help_text,
    )


class ConditionSerializer(serializers.Serializer[Any]):
    """A condition of a validation or of a change request's approval."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    change_request = serializers.IntegerField(source="change_request_id", allow_null=True)
    inventory_model = serializers.IntegerField(source="inventory_model_id", allow_null=True)
    validation = serializers.IntegerField(source="validation_id", allow_null=True)
    text = serializers.CharField()
    owner = serializers.CharField(source="owner.username")
    due_on = serializers.DateField()
    state = serializers.CharField(
        help_text="`open`, `overdue`, `closed`, or `lapsed` if the change is not in effect."
    )
    set_by = serializers.CharField(source="set_by.username")
    set_at = serializers.DateTimeField()
    closed_by = serializers.CharField(source="closed_by.username", allow_null=True, default=None)
    closed_at = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField(help_text="Why it was closed.")


class ResolutionSerializer(StrictSerializer):
    """What was done, and how it was checked."""

    comment = StrictCharField(max_length=2000)
