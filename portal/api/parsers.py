"""Strict JSON parsing for request bodies.

Requires UTF-8. Rejects duplicate keys, NaN, text that PostgreSQL cannot store, and bodies that are
too large or too deeply nested.
"""

import json
import math
from collections.abc import Iterable, Mapping
from typing import IO, Any, Final, NoReturn

from rest_framework.exceptions import ParseError
from rest_framework.parsers import BaseParser

from catalog.api.body_limits import RequestTooLarge
from portal.api.renderers import OrjsonRenderer

MAX_JSON_BODY_BYTES: Final = 2 * 1024 * 1024
MAX_DEPTH: Final = 50
MAX_DIGITS: Final = 25
"""Enough for 64-bit integers. Converting a million digits would take seconds."""


class StrictJSONParser(BaseParser):
    """The default parser for API requests."""

    media_type = "application/json"
    renderer_class = OrjsonRenderer

    def parse(
        self,
        stream: IO[bytes],
        media_type: str | None = None,
        parser_context: Mapping[str, Any] | None = None,
    ) -> Any:
        """Parse the request body.

        Raises:
            ParseError: The body is not strict JSON. The message gives the reason and position.
            RequestTooLarge: The body is larger than 2 MB, or the view's ``max_body_bytes``.
        """
        limit = getattr((parser_context or {}).get("view"), "max_body_bytes", MAX_JSON_BODY_BYTES)
        return parse_strict_json(read_body_with_limit(stream, limit=limit))


def read_body_with_limit(stream: IO[bytes], *, limit: int) -> bytes:
    """Read the body, raising ``RequestTooLarge`` if it exceeds the limit."""
    raw = stream.read(limit + 1)
    if len(raw) > limit:
        raise RequestTooLarge(
            f"The request body exceeds the limit of {limit} bytes ({limit // (1024 * 1024)} MB)."
        )
    return raw


def parse_strict_json(raw: bytes) -> Any:
    """Parse strict JSON, raising ``ParseError`` if it is invalid."""
    try:
        text = raw.decode("utf-8")
    except UnicodeDecodeError as error:
        raise ParseError(f"The request body is not valid UTF-8 (byte {error.start}).") from None
    try:
        value = json.loads(
            text,
            object_pairs_hook=_build_object,
            parse_constant=_reject_constant,
            parse_int=_parse_int,
            parse_float=_parse_float,
        )
    except json.JSONDecodeError as error:
        raise ParseError(
            f"The request body is not valid JSON: {error.msg} (line {error.lineno}, column {error.colno})."
        ) from None
    except RecursionError:
        raise ParseError(_TOO_DEEP_MESSAGE) from None
    _validate_value(value, 0)
    return value


_TOO_DEEP_MESSAGE: Final = f"The request body is nested more than {MAX_DEPTH} levels deep."


def _validate_value(value: Any, depth: int) -> None:
    if depth > MAX_DEPTH:
        raise ParseError(_TOO_DEEP_MESSAGE)
    if isinstance(value, str):
        _validate_text(value)
    elif isinstance(value, list):
        for child in value:
            _validate_value(child, depth + 1)
    elif isinstance(value, dict):
        for name, child in value.items():
            _validate_text(name)
            _validate_value(child, depth + 1)


def _validate_text(text: str) -> None:
    if "\0" in text:
        raise ParseError(
            f"The string {_quote(text)} contains a NUL character, which is not allowed."
        )
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError:
            raise ParseError(
                f"The string {_quote(text)} contains a lone surrogate, which is not valid Unicode."
            ) from None


def _build_object(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for name, value in pairs:
        if name in result:
            raise ParseError(f"The key {_quote(name)} appears twice in one object.")
        result[name] = value
    return result


def _reject_constant(name: str) -> NoReturn:
    raise ParseError(f"The value {name} is not a valid JSON number.")


def _parse_int(digits: str) -> int:
    if len(digits) > MAX_DIGITS:
        raise ParseError(
            f"The request body contains an integer with {len(digits)} digits. The maximum is {MAX_DIGITS}."
        )
    return int(digits)


def _parse_float(digits: str) -> float:
    number = float(digits)
    if not math.isfinite(number):
        raise ParseError(f"The number {digits[:30]} is too large.")
    return number


def _quote(text: str) -> str:
    quoted = json.dumps(text)
    return quoted if len(quoted) <= 60 else f"{quoted[:59]}…"  # noqa: PLR2004 -- about half a line
