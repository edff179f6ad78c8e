"""Build serializer fields from model fields, so that choices and limits are defined once."""

from collections.abc import Iterable
from typing import Any

from django.db import models
from rest_framework import serializers

from catalog.api.strict import Choice, Moment, Text

Fields = dict[str, serializers.Field[Any, Any, Any, Any]]


class _Shown(serializers.ModelSerializer[Any]):
    """Maps model fields to response fields."""


class _Taken(serializers.ModelSerializer[Any]):
    """Maps model fields to strict request fields."""

    serializer_field_mapping = {
        **serializers.ModelSerializer.serializer_field_mapping,
        models.CharField: Text,
        models.TextField: Text,
        models.DateTimeField: Moment,
    }
    serializer_choice_field = Choice


def taken_by(model: type[models.Model], names: Iterable[str]) -> Fields:
    """Return request fields by name."""
    return _made(_Taken(), model, names, without=("help_text",))


def shown_of(model: type[models.Model], names: Iterable[str]) -> Fields:
    """Return response fields by name."""
    return _made(
        _Shown(), model, names, without=("help_text", "required", "max_length", "validators")
    )


def _made(
    builder: serializers.ModelSerializer[Any],
    model: type[models.Model],
    names: Iterable[str],
    without: Iterable[str],
) -> Fields:
    model_fields = {field.name: field for field in model._meta.fields}
    fields = {}
    for name in names:
        field_class, options = builder.build_standard_field(name, model_fields[name])
        fields[name] = field_class(
            **{key: value for key, value in options.items() if key not in without}
        )
    return fields
