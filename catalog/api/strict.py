"""Serializers and fields that reject unknown fields and do not coerce types."""

from collections.abc import Mapping
from datetime import date, datetime
from typing import Any, Final

from django.utils.datastructures import MultiValueDict
from rest_framework import serializers

from common.dates import InvalidDate, parse_day, parse_utc_time

MAX_ID: Final = 2**63 - 1


class StrictSerializer(serializers.Serializer[Any]):
    """Rejects unknown fields with an error that names them."""

    def to_internal_value(self, data: Any) -> Any:
        """Return the validated values, or raise ``ValidationError`` for invalid and unknown fields."""
        extra_errors = {**self._find_unknown_fields(data), **self._find_repeated_files(data)}
        try:
            values = super().to_internal_value(data)
        except serializers.ValidationError as error:
            detail = error.detail
            if isinstance(detail, dict):
                errors: dict[Any, Any] = {**extra_errors, **detail}
                raise serializers.ValidationError(errors) from error
            raise
        if extra_errors:
            raise serializers.ValidationError(extra_errors)
        return values

    def _find_repeated_files(self, data: Any) -> dict[str, list[str]]:
        """Return errors for file fields that were sent more than once. DRF would keep only the last file."""
        if not isinstance(data, MultiValueDict):
            return {}
        return {
            name: [f"{name} accepts one file, but {len(data.getlist(name))} were sent."]
            for name, field in self.fields.items()
            if isinstance(field, serializers.FileField) and len(data.getlist(name)) > 1
        }

    def _find_unknown_fields(self, data: Any) -> dict[str, list[str]]:
        if not isinstance(data, Mapping):
            return {}
        writable = [name for name, field in self.fields.items() if not field.read_only]
        field_list = ", ".join(writable) or "none"
        return {
            str(name): [f"Unknown field {name!r:.80}. Valid fields: {field_list}."]
            for name in data
            if name not in writable
        }


class StrictCharField(serializers.CharField):
    """A string field that rejects numbers and booleans."""

    def to_internal_value(self, data: Any) -> str:
        """Validate that the value is a string."""
        if not isinstance(data, str):
            self.fail("invalid")
        return super().to_internal_value(data)


class StrictIntegerField(serializers.IntegerField):
    """An integer field that rejects "12", 12.0 and true. The default range is that of an ID."""

    def __init__(self, *, min_value: int = 1, max_value: int = MAX_ID, **options: Any) -> None:
        super().__init__(min_value=min_value, max_value=max_value, **options)

    def to_internal_value(self, data: Any) -> int:
        """Validate that the value is a JSON integer."""
        if not isinstance(data, int) or isinstance(data, bool):
            self.fail("invalid")
        return int(super().to_internal_value(data))


class StrictChoiceField(serializers.ChoiceField):
    """A choice field whose error message lists the valid choices."""

    def __init__(self, choices: Any, **options: Any) -> None:
        super().__init__(choices, **options)
        choice_list = ", ".join(str(choice) for choice in self.choices)
        message = f"{{input!r:.80}} is not a valid choice. Choose from: {choice_list}."
        self.error_messages = {**self.error_messages, "invalid_choice": message}

    def to_internal_value(self, data: Any) -> Any:
        """Validate that the value is one of the choices."""
        if not isinstance(data, str):
            self.fail("invalid_choice", input=data)
        return super().to_internal_value(data)


class RelatedNamesField(serializers.ListField):
    """A read-only list of one attribute of related objects. Prefetch the relation."""

    child = serializers.CharField()

    def __init__(self, *, attribute: str, **options: Any) -> None:
        super().__init__(read_only=True, **options)
        self.attribute = attribute

    def to_representation(self, data: Any) -> list[str]:
        """Return the attribute of each related object."""
        return [str(getattr(instance, self.attribute)) for instance in data.all()]


class StrictDateTimeField(serializers.DateTimeField):
    """A timestamp, or a date that stands for its midnight. The default time zone is UTC."""

    def to_internal_value(self, value: Any) -> datetime:
        """Return the time in UTC."""
        if not isinstance(value, str):
            self.fail("invalid", format="YYYY-MM-DDThh:mm:ssZ")
        try:
            return parse_utc_time(value)
        except InvalidDate as error:
            raise serializers.ValidationError(str(error)) from None


class StrictDateField(serializers.DateField):
    """A date without a time."""

    def to_internal_value(self, value: Any) -> date:
        """Return the date."""
        if not isinstance(value, str):
            self.fail("invalid", format="YYYY-MM-DD")
        try:
            return parse_day(value)
        except InvalidDate as error:
            raise serializers.ValidationError(str(error)) from None


class BoundedListField(serializers.ListField):
    """A list that is rejected for its length before its items are validated."""

    def to_internal_value(self, data: Any) -> list[Any]:
        if isinstance(data, list) and self.max_length is not None and len(data) > self.max_length:
            self.fail("max_length", max_length=self.max_length)
        return super().to_internal_value(data)
