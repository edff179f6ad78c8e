"""JSON rendering in UTF-8, with timestamps in UTC and a ``Z`` suffix."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any

import orjson
from django.utils.functional import Promise
from rest_framework.renderers import BaseRenderer

OPTIONS = orjson.OPT_UTC_Z | orjson.OPT_NAIVE_UTC | orjson.OPT_NON_STR_KEYS


def dumps(data: Any) -> bytes:
    """Serialize the data to JSON."""
    return orjson.dumps(data, default=_serialize_default, option=OPTIONS)


def _serialize_default(value: Any) -> Any:
    if isinstance(value, Promise | Decimal):
        return str(value)
    if isinstance(value, set | frozenset):
        return sorted(value)
    raise TypeError(f"{type(value).__name__} is not JSON serializable.")


class OrjsonRenderer(BaseRenderer):
    """The default renderer for API responses."""

    media_type = "application/json"
    format = "json"
    charset = None

    def render(
        self,
        data: Any,
        accepted_media_type: str | None = None,
        renderer_context: Mapping[str, Any] | None = None,
    ) -> bytes:
        """Render the data, or an empty body if it is None."""
        return b"" if data is None else dumps(data)
