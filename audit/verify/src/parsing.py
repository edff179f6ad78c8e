"""Strict parsers for base64, numbers and JSON."""

from __future__ import annotations

import base64
import binascii
import json
import re
from typing import Any

from audit.verify.src.errors import Refused

LARGEST_INTEGER = 2**53 - 1
_NUMBER = re.compile(r"0|[1-9][0-9]{0,18}")


def of_base64(text: str) -> bytes:
    """Decode canonical Base64."""
    try:
        data = base64.b64decode(text.encode("ascii"), validate=True)
    except (binascii.Error, UnicodeEncodeError) as error:
        raise Refused(f"{text!r:.80} is not valid Base64.") from error
    if base64.b64encode(data).decode() != text:
        raise Refused(f"{text!r:.80} is not canonical Base64.")
    return data


def number_of(text: str) -> int:
    """Parse a decimal number without leading zeros."""
    if not _NUMBER.fullmatch(text):
        raise Refused(f"{text!r:.40} is not a decimal number without leading zeros.")
    return int(text)


def _refuse_float(text: str) -> Any:
    raise Refused(f"Entries must not contain the non-integer number {text:.40}.")


def _exact_int(text: str) -> int:
    number = int(text) if len(text) < 18 else LARGEST_INTEGER + 1
    if abs(number) > LARGEST_INTEGER:
        raise Refused(
            f"The number {text:.40} is outside the range that JSON parsers handle exactly."
        )
    return number


def _no_double(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    result = dict(pairs)
    if len(result) != len(pairs):
        raise Refused("A JSON object has a duplicate key.")
    return result


def json_of(raw: bytes) -> Any:
    """Parse JSON, rejecting duplicate keys."""
    try:
        return json.loads(raw.decode(), object_pairs_hook=_no_double)
    except (ValueError, RecursionError) as error:
        raise Refused(f"Invalid JSON: {error!r:.120}.") from error
