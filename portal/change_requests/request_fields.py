"""Format the fields that the requester filled in."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from django.db import models
from django.utils.text import capfirst

from catalog.zones import format_local_time
from releases.models import ChangeRequest


def format_request_fields(
    values: Mapping[str, Any], *, besides: Collection[str]
) -> Iterator[tuple[str, str]]:
    """Yield the label and display value of each field that is set.

    Args:
        values: Values by field name, from a change request or an approval statement.
        besides: Fields to skip because the page shows them elsewhere.
    """
    for name, field in ChangeRequest.get_requester_fields().items():
        if name not in besides and values.get(name):
            yield capfirst(str(field.verbose_name)), _format_value(field, values[name])


def _format_value(field: "models.Field[Any, Any]", value: Any) -> str:
    if isinstance(field, models.DateTimeField):
        return format_local_time(field.to_python(value))
    return str(dict(field.flatchoices).get(value, value))
