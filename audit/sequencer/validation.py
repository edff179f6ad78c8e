"""Validate that an entry is canonical, so that every parser reads it the same way."""

import re
from typing import Any, Final

import orjson

from audit.entries.depth import MAX_NESTING_DEPTH, is_too_deep
from common.canonical import canonical_event_bytes

# A fast filter for numbers with a fraction, an exponent or many digits, which need the full check.
# Canonical JSON has no whitespace, so a number follows a quote and colon, a bracket or a comma.
# False positives only cost time, but digests, UUIDs, timestamps and tags must not match because
# every entry contains some. Running a regular expression on the untranslated entry would be three
# times slower than parsing it.
_NUMBER_TRANSLATION: Final = bytes.maketrans(b"0123456789-[.eE", b"00000000000,...")
_FRACTIONS: Final = (re.compile(rb'":0+\.'), re.compile(rb",0+\."))
_LONG_NUMBERS: Final = (b'":' + b"0" * 16, b"," + b"0" * 16)
_OBJECT_FIELDS: Final = ("data", "object", "private", "source")
_STRING_FIELDS: Final = ("outcome", "project")
_STREAM_PATTERN: Final = re.compile(r"[ !#-\[\]-~]{1,200}")
"""Printable ASCII without escapes, so that verifiers can find the stream without parsing the entry."""


def find_entry_error(entry: bytes) -> str | None:
    """Return an error message, or None if the entry is canonical (RFC 8785) and well-formed.

    PostgreSQL builds the envelope but checks only that the body is JSON with a type and an actor.
    """
    try:
        parsed = orjson.loads(entry)
        if not _is_canonical(parsed, entry):
            return "The entry is not canonical JSON (RFC 8785), so parsers may read it differently."
    except (TypeError, ValueError) as error:
        return f"The entry is not canonical JSON (RFC 8785): {error}"
    if not is_valid_stream_name(parsed["s"]):
        return "The stream name must have 1 to 200 printable ASCII characters."
    return _find_body_error(parsed["body"])


def is_valid_stream_name(name: str) -> bool:
    return _STREAM_PATTERN.fullmatch(name) is not None


def _is_canonical(parsed: Any, entry: bytes) -> bool:
    if entry.isascii() and _is_flat(entry) and has_plain_numbers(entry):
        return orjson.dumps(parsed, option=orjson.OPT_SORT_KEYS) == entry
    if is_too_deep(parsed):
        raise ValueError(f"The entry is nested more than {MAX_NESTING_DEPTH} levels deep.")
    return canonical_event_bytes(parsed) == entry


def has_plain_numbers(entry: bytes) -> bool:
    """Return whether the entry can contain only short integers. May return false negatives."""
    translated = entry.translate(_NUMBER_TRANSLATION)
    return not any(long in translated for long in _LONG_NUMBERS) and not any(
        fraction.search(translated) for fraction in _FRACTIONS
    )


def _is_flat(entry: bytes) -> bool:
    return entry.count(b"{") + entry.count(b"[") <= MAX_NESTING_DEPTH


def _find_body_error(body: Any) -> str | None:
    # Verifiers and pages rely on these fields.
    if not isinstance(body, dict) or not isinstance(body.get("type"), str):
        return "The event body is invalid: the type must be a string."
    actor = body.get("actor")
    if not isinstance(actor, dict) or not isinstance(actor.get("id"), str):
        return "The event body is invalid: the actor must have a string ID."
    for field in _OBJECT_FIELDS:
        if not isinstance(body.get(field, {}), dict):
            return f"The event body is invalid: {field} must be an object."
    for field in _STRING_FIELDS:
        if not isinstance(body.get(field, ""), str | None):
            return f"The event body is invalid: {field} must be a string."
    return None
