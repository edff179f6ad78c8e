"""Canonical JSON (RFC 8785) and its digest.

Only the subset on which all implementations agree is accepted: no floats, only integers that a double
holds exactly, and only ASCII keys, which sort the same by byte, code point and UTF-16 unit.
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from enum import Enum
from typing import Any, Final
from uuid import UUID

type Json = bool | int | float | str | Sequence[Json] | Mapping[str, Json] | None

MAX_SAFE_INTEGER: Final = 2**53 - 1
"""JSON parsers may disagree about larger integers (RFC 7493, section 2.2)."""
MAX_DEPTH: Final = 64
"""Maximum nesting depth of a document."""
_MAX_EVENT_DEPTH: Final = 255


class CanonicalizationError(ValueError):
    """A value has no canonical form. ``path`` is its JSON path and ``sentence`` is the reason."""

    def __init__(self, path: str, sentence: str) -> None:
        super().__init__(f"{path}: {sentence}")
        self.path = path
        self.sentence = sentence


class UnsupportedType(CanonicalizationError, TypeError):
    """A value is a float or not a JSON type, or a key is not a string."""


class NotAnInteger(UnsupportedType):
    """A value is a float."""


def canonical_bytes(value: object) -> bytes:
    """Return the canonical UTF-8 bytes of a document.

    Raises:
        CanonicalizationError: the document is outside the subset, nested too deeply or not valid Unicode.
    """
    return _encode(_validate_value(value, "$", 0, is_event=False))


def canonical_event_bytes(value: object) -> bytes:
    """Return the canonical UTF-8 bytes of an audit event.

    Unlike a document, an event may contain tuples, UUIDs and enum members and may be nested more
    deeply, but must not contain NUL characters, which PostgreSQL cannot store.

    Raises:
        CanonicalizationError: the event breaks these rules or those of ``canonical_bytes``.
    """
    return _encode(_validate_value(value, "$", 0, is_event=True))


def canonical_digest(value: object) -> str:
    """Return ``sha256:`` followed by the hex digest of a document's canonical bytes."""
    return f"sha256:{hashlib.sha256(canonical_bytes(value)).hexdigest()}"


def _encode(value: Json) -> bytes:
    """For this subset, sorted and compact JSON is the canonical form."""
    return json.dumps(value, sort_keys=True, ensure_ascii=False, separators=(",", ":")).encode()


def _validate_value(value: object, path: str, depth: int, *, is_event: bool) -> Any:
    """Return a copy of the value that consists of JSON types only."""
    limit = _MAX_EVENT_DEPTH if is_event else MAX_DEPTH
    if depth > limit:
        raise CanonicalizationError(path, f"is nested more than {limit} levels deep.")
    if is_event:
        value = _convert_value(value)
    if isinstance(value, dict):
        return {
            _validate_key(key, path): _validate_value(
                child, f"{path}.{key}", depth + 1, is_event=is_event
            )
            for key, child in value.items()
        }
    if isinstance(value, list):
        return [
            _validate_value(child, f"{path}[{index}]", depth + 1, is_event=is_event)
            for index, child in enumerate(value)
        ]
    _check_scalar(value, path)
    if is_event and isinstance(value, str) and "\x00" in value:
        raise CanonicalizationError(path, "contains a NUL character, which cannot be recorded.")
    return value


def _convert_value(value: object) -> object:
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, UUID):
        return str(value)
    return list(value) if type(value) is tuple else value


def _validate_key(key: object, path: str) -> str:
    if type(key) is str and key.isascii():
        return key
    error = CanonicalizationError if type(key) is str else UnsupportedType
    raise error(path, f"has the key {key!r}. Keys must be ASCII strings.")


def _check_scalar(value: object, path: str) -> None:
    match value:
        case str():
            try:
                value.encode()
            except UnicodeEncodeError:
                raise CanonicalizationError(
                    path, "is not valid Unicode because it contains an unpaired surrogate."
                ) from None
        case int() if abs(value) > MAX_SAFE_INTEGER:
            raise CanonicalizationError(
                path, f"is {value}, which is outside the safe integer range of JSON."
            )
        case None | int():
            pass
        case float():
            raise NotAnInteger(
                path, f"is {value}, which is not an integer. Use an integer instead."
            )
        case _:
            raise UnsupportedType(path, f"is a {type(value).__name__}, which is not a JSON type.")
