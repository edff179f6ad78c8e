"""Timestamps without a time zone are read as UTC.

Responses report this, in case the client meant otherwise.
"""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

import orjson
from django.http import HttpResponse
from rest_framework import serializers
from rest_framework.response import Response

from common.dates import parse_time

INTERPRETED_TIMESTAMPS_FIELD: Final = "understood"
"""The response field that lists how each naive timestamp was interpreted."""


def find_naive_timestamps(
    serializer: serializers.Serializer[Any], data: Any
) -> dict[str, datetime]:
    """Return the naive timestamps in a validated body, interpreted as UTC."""
    timestamps = {}
    for name, field in serializer.fields.items():
        value = data.get(name)
        if isinstance(field, serializers.DateTimeField) and isinstance(value, str) and value:
            parsed = parse_time(value)
            if parsed.tzinfo is None:
                timestamps[name] = parsed.replace(tzinfo=UTC)
    return timestamps


def add_interpreted_timestamps(response: HttpResponse, timestamps: Mapping[str, datetime]) -> None:
    """Add the interpreted timestamps to a successful response whose body is a JSON object."""
    if not timestamps or response.status_code >= 300:  # noqa: PLR2004 -- not a success status
        return
    if isinstance(response, Response):
        if isinstance(response.data, dict):
            response.data = {**response.data, INTERPRETED_TIMESTAMPS_FIELD: timestamps}
    elif response.content[:2] == b'{"':  # JSON serialized by the database
        encoded = orjson.dumps({INTERPRETED_TIMESTAMPS_FIELD: timestamps}, option=orjson.OPT_UTC_Z)
        response.content = encoded[:-1] + b"," + response.content[1:]
