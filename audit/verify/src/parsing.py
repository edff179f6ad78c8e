"""Strict parsers for base64, numbers and JSON."""

from __future__ import annotations

import base64
import binascii
import json
import re
from typing import Any

from audit.verify.src.errors import CheckFailed

MAX_SAFE_INTEGER = 2**53 - 1
_NUMBER = re.compile(r"0|[1-9][0-9]{0,18}")


def decode_base64(text: str) -> bytes:
    """Decode canonical Base64."""
    try:
        data = base64.b64decode(text.encode("ascii"), validate=True)
    except (binascii.Error, UnicodeEncodeError) as error:
        raise CheckFailed(f"{text!r:.80} is not valid Base64.") from error
    if base64.b64encode(data).decode() != text:
        raise CheckFailed(f"{text!r:.80} is not canonical Base64.")
    return data


def parse_decimal(text: str) -> int:
    """Parse a decimal number without leading zeros."""
    if not _NUMBER.fullmatch(text):
        raise CheckFailed(f"{text!r:.40} is not a decimal number without leading zeros.")
    return int(text)


def _reject_float(text: str) -> Any:
    raise CheckFailed(f"Entries must not contain the non-integer number {text:.40}.")


def _parse_safe_int(text: str) -> int:
    number = int(text) if len(text) < 18 else MAX_SAFE_INTEGER + 1
    if abs(number) > MAX_SAFE_INTEGER:
        raise CheckFailed(
            f"The number {text:.40} is outside the range that JSON parsers handle exactly."
        )
    return number


def _reject_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    result = dict(pairs)
    if len(result) != len(pairs):
        raise CheckFailed("A JSON object has a duplicate key.")
    return result


def parse_json(raw: bytes) -> Any:
    """Parse JSON, rejecting duplicate keys."""
    try:
        return json.loads(raw.decode(), object_pairs_hook=_reject_duplicate_keys)
    except (ValueError, RecursionError) as error:
        raise CheckFailed(f"Invalid JSON: {error!r:.120}.") from error
