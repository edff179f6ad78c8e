"""Build serializer fields from model fields, so that choices and limits are defined once."""

from collections.abc import Iterable
from typing import Any

from django.db import models
from rest_framework import serializers

from catalog.api.strict import StrictCharField, StrictChoiceField, StrictDateTimeField

SerializerFieldMap = dict[str, serializers.Field[Any, Any, Any, Any]]


class _ResponseFieldBuilder(serializers.ModelSerializer[Any]):
    """Maps model fields to response fields."""


class _RequestFieldBuilder(serializers.ModelSerializer[Any]):
    """Maps model fields to strict request fields."""

    serializer_field_mapping = {
        **serializers.ModelSerializer.serializer_field_mapping,
        models.CharField: StrictCharField,
        models.TextField: StrictCharField,
        models.DateTimeField: StrictDateTimeField,
    }
    serializer_choice_field = StrictChoiceField


def build_request_fields(model: type[models.Model], names: Iterable[str]) -> SerializerFieldMap:
    """Return request fields by name."""
    return _build_fields(_RequestFieldBuilder(), model, names, excluded_options=("help_text",))


def build_response_fields(model: type[models.Model], names: Iterable[str]) -> SerializerFieldMap:
    """Return response fields by name."""
    return _build_fields(
        _ResponseFieldBuilder(),
        model,
        names,
        excluded_options=("help_text", "required", "max_length", "validators"),
    )


def _build_fields(
    builder: serializers.ModelSerializer[Any],
    model: type[models.Model],
    names: Iterable[str],
    excluded_options: Iterable[str],
) -> SerializerFieldMap:
    model_fields = {field.name: field for field in model._meta.fields}
    fields = {}
    for name in names:
        field_class, options = builder.build_standard_field(name, model_fields[name])
        fields[name] = field_class(
            **{key: value for key, value in options.items() if key not in excluded_options}
        )
    return fields
