"""A serializer base class that rejects unknown fields."""

from collections.abc import Mapping
from typing import Any

from rest_framework import serializers
from rest_framework.exceptions import ValidationError


class RejectUnknownFieldsSerializer(serializers.Serializer[Any]):
    """Rejects unknown fields, so that a typo causes an error instead of being ignored."""

    def to_internal_value(self, data: Any) -> Any:
        if isinstance(data, Mapping) and (
            unknown := sorted(set(map(str, data)) - set(self.fields))
        ):
            raise ValidationError({name: ["Unknown field."] for name in unknown})
        return super().to_internal_value(data)
