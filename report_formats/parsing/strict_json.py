"""Strict JSON parsing: no duplicate keys, no NaN and nothing that PostgreSQL cannot store.

Output of third-party tools is parsed more leniently where that cannot lose a finding.
"""

import json
import math
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import islice
from typing import Any, BinaryIO, Final, NoReturn

from common.canonical import MAX_SAFE_INTEGER, Json
from report_formats.errors import EvidenceRejected, InvalidJson
from report_formats.parsing.bounded_read import read_text, truncate_line
from report_formats.parsing.console_text import skip_notices

# Length of the largest allowed integer, including its sign. Longer ones are not converted.
_MAX_INTEGER_LENGTH: Final = 17
MAX_TEXT_LINES: Final = 100_000
_TEXT_LINE: Final = re.compile(r"[^{][^\r\n]*")
_UNSAFE_ESCAPE: Final = re.compile(r"\\u(?:0000|[dD][89a-fA-F])")


def read_json(stream: BinaryIO, *, limit: int, finite: bool = True) -> Json:
    """Parse a single JSON value. Raise EvidenceRejected if it is invalid.

    With `finite=False`, `NaN` and `Infinity` are accepted as floats, and the caller must keep them
    out of its facts.
    """
    value = _loads(
        read_text(stream, limit=limit),
        object_pairs_hook=_build_strict_object,
        parse_constant=_reject_constant if finite else float,
        parse_int=_parse_strict_int,
        parse_float=_parse_finite_float if finite else float,
    )
    if isinstance(value, str):
        _validate_string(value)
    return value


def read_tool_json(stream: BinaryIO, *, limit: int) -> Json:
    """Parse JSON written by a third-party tool. Raise EvidenceRejected if it is invalid.

    `NaN` and `Infinity` become floats, and integers too large for a double become strings. NUL
    characters are removed and unpaired surrogates replaced. For a duplicate key with scalar values
    the last one wins, because dependency-check writes `security-severity` once for CVSS 3 and again
    for CVSS 4. A duplicate key with a list or object is rejected, because data would be lost.
    """
    first, *more = islice(iter_tool_json_documents(read_text(stream, limit=limit)), 2)
    if more:
        raise InvalidJson("has several JSON documents. Upload each as its own file.")
    return first


def iter_tool_json_documents(text: str, *, with_text: bool = False) -> Iterator[Json]:
    """Yield concatenated JSON documents, each parsed as by `read_tool_json`.

    A document can span one line or many. Every document after the first must be an object.
    Progress messages around them are skipped. Other text could report a failure, so it is rejected,
    unless `with_text` is set: then each line is yielded as a string.
    """
    decoder = json.JSONDecoder(**_get_lenient_hooks(text))
    offset, text_lines = skip_notices(text), 0
    while True:
        if with_text and (line := _TEXT_LINE.match(text, offset)):
            value, offset = line[0], line.end()
            if (text_lines := text_lines + 1) > MAX_TEXT_LINES:
                raise InvalidJson(f"has more than {MAX_TEXT_LINES:,} lines that are not JSON.")
        else:
            with _translate_json_errors():
                value, offset = decoder.raw_decode(text, offset)
        yield value
        offset = skip_notices(text, offset)
        if offset == len(text):
            return
        if text[offset] != "{" and not with_text:
            with _translate_json_errors():
                raise json.JSONDecodeError("Extra data", text, offset)


def _get_lenient_hooks(text: str) -> dict[str, Any]:
    return {
        # NUL and surrogates can only come from escapes. Reports without them take a faster path.
        "object_pairs_hook": _build_lenient_object
        if _UNSAFE_ESCAPE.search(text)
        else _build_object_fast,
        "parse_constant": float,
        "parse_int": _parse_lenient_int,
        "parse_float": float,
    }


def _loads(text: str, **hooks: Any) -> Json:
    with _translate_json_errors():
        value: Json = json.loads(text, **hooks)
    return value


@contextmanager
def _translate_json_errors() -> Iterator[None]:
    """Convert JSON decoding errors to EvidenceRejected."""
    try:
        yield
    except json.JSONDecodeError as error:
        raise InvalidJson(
            f"is not valid JSON: {error.msg} (line {error.lineno}, column {error.colno})."
        ) from None
    except RecursionError:
        raise InvalidJson("is nested too deeply.") from None


def _build_strict_object(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for name, value in pairs:
        if name in result:
            raise _duplicate_key_error(name)
        _validate_string(name)
        _validate_strings(value)
        result[name] = value
    return result


def _build_lenient_object(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for name, value in pairs:
        if name in result and isinstance(value, list | dict):
            raise _duplicate_key_error(name)
        if isinstance(result.get(name), list | dict):
            raise _duplicate_key_error(name)
        result[_sanitize(name)] = _sanitize(value)
    return result


def _build_object_fast(pairs: Sequence[tuple[str, Any]]) -> dict[str, Any]:
    result = dict(pairs)
    return result if len(result) == len(pairs) else _build_lenient_object(pairs)


def _duplicate_key_error(name: str) -> EvidenceRejected:
    return InvalidJson(f"has the key {_quote(name)} twice in one object.")


def _sanitize(value: Any) -> Any:
    """Make a value's strings safe for PostgreSQL. Objects in a list are already sanitized."""
    if isinstance(value, list):
        return [_sanitize(child) for child in value]
    if not isinstance(value, str):
        return value
    text = value.replace("\0", "") if "\0" in value else value
    return text if text.isascii() else text.encode(errors="replace").decode()


def _validate_strings(value: Any) -> None:
    if isinstance(value, str):
        _validate_string(value)
    elif isinstance(value, list):
        # Objects inside a list were checked when they were built.
        for child in value:
            _validate_strings(child)


def _validate_string(text: str) -> None:
    if "\0" in text:
        raise InvalidJson(f"has a NUL character in the string {_quote(text)}.")
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError:
            raise InvalidJson(
                f"has an unpaired Unicode surrogate in the string {_quote(text)}."
            ) from None


def _reject_constant(name: str) -> NoReturn:
    raise InvalidJson(f"has the value {name}, which is not a JSON number.")


def _parse_strict_int(digits: str) -> int:
    if _is_too_large(digits):
        raise InvalidJson(
            f"has the integer {truncate_line(digits, 30)}, which is outside the "
            f"range ±{MAX_SAFE_INTEGER}."
        )
    return int(digits)


def _parse_lenient_int(digits: str) -> int | str:
    return digits if _is_too_large(digits) else int(digits)


def _is_too_large(digits: str) -> bool:
    return len(digits) > _MAX_INTEGER_LENGTH or abs(int(digits)) > MAX_SAFE_INTEGER


def _parse_finite_float(digits: str) -> float:
    number = float(digits)
    if not math.isfinite(number):
        raise InvalidJson(f"has the number {truncate_line(digits, 30)}, which is too large.")
    return number


def _quote(text: str) -> str:
    return truncate_line(json.dumps(text), 60)
