"""Strict JSON parsing: no duplicate keys, no NaN and nothing that PostgreSQL cannot store.

Output of third-party tools is parsed more leniently where that cannot lose a finding.
"""

import json
import math
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, BinaryIO, Final, NoReturn

from common.canonical import LARGEST_INTEGER, Json
from releases.parsers.bounded_read import clip, read_text
from releases.parsers.errors import EvidenceRejected

# Length of the largest allowed integer, including its sign. Longer ones are not converted.
_LONGEST_INTEGER: Final = 17
_WHITE: Final = re.compile(r"\s*")
_ODD_ESCAPE: Final = re.compile(r"\\u(?:0000|[dD][89a-fA-F])")


def read_json(stream: BinaryIO, *, limit: int, finite: bool = True) -> Json:
    """Parse a single JSON value. Raise EvidenceRejected if it is invalid.

    With `finite=False`, `NaN` and `Infinity` are accepted as floats, and the caller must keep them
    out of its facts.
    """
    value = _loads(
        read_text(stream, limit=limit),
        object_pairs_hook=_object,
        parse_constant=_constant if finite else float,
        parse_int=_integer,
        parse_float=_number if finite else float,
    )
    if isinstance(value, str):
        _text(value)
    return value


def read_json_of_a_tool(stream: BinaryIO, *, limit: int) -> Json:
    """Parse JSON written by a third-party tool. Raise EvidenceRejected if it is invalid.

    `NaN` and `Infinity` become floats, and integers too large for a double become strings. NUL
    characters are removed and unpaired surrogates replaced. For a duplicate key with scalar values
    the last one wins, because dependency-check writes `security-severity` once for CVSS 3 and again
    for CVSS 4. A duplicate key with a list or object is rejected, because data would be lost.
    """
    text = read_text(stream, limit=limit)
    return _loads(text, **_hooks_of_a_tool(text))


def documents_of_a_tool(text: str) -> Iterator[Json]:
    """Yield concatenated JSON documents, each parsed as by `read_tool_json`.

    A document can span one line or many. Every document after the first must be an object.
    """
    decoder = json.JSONDecoder(**_hooks_of_a_tool(text))
    offset = _after_white(text, 0)
    while True:
        with _in_words():
            value, offset = decoder.raw_decode(text, offset)
        yield value
        offset = _after_white(text, offset)
        if offset == len(text):
            return
        if text[offset] != "{":
            with _in_words():
                raise json.JSONDecodeError("Extra data", text, offset)


def _after_white(text: str, offset: int) -> int:
    match = _WHITE.match(text, offset)
    return match.end() if match else offset


def _hooks_of_a_tool(text: str) -> dict[str, Any]:
    return {
        # NUL and surrogates can only come from escapes. Reports without them take a faster path.
        "object_pairs_hook": _object_of_a_tool if _ODD_ESCAPE.search(text) else _object_once,
        "parse_constant": float,
        "parse_int": _integer_of_a_tool,
        "parse_float": float,
    }


def _loads(text: str, **hooks: Any) -> Json:
    with _in_words():
        value: Json = json.loads(text, **hooks)
    return value


@contextmanager
def _in_words() -> Iterator[None]:
    """Convert JSON decoding errors to EvidenceRejected."""
    try:
        yield
    except json.JSONDecodeError as error:
        raise EvidenceRejected(
            f"The report is not valid JSON: {error.msg} (line {error.lineno}, column {error.colno})."
        ) from None
    except RecursionError:
        raise EvidenceRejected("The report is nested too deeply.") from None


def _object(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for name, value in pairs:
        if name in result:
            raise _twice(name)
        _text(name)
        _texts(value)
        result[name] = value
    return result


def _object_of_a_tool(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for name, value in pairs:
        if name in result and isinstance(value, list | dict):
            raise _twice(name)
        if isinstance(result.get(name), list | dict):
            raise _twice(name)
        result[_cleaned(name)] = _cleaned(value)
    return result


def _object_once(pairs: Sequence[tuple[str, Any]]) -> dict[str, Any]:
    result = dict(pairs)
    return result if len(result) == len(pairs) else _object_of_a_tool(pairs)


def _twice(name: str) -> EvidenceRejected:
    return EvidenceRejected(f"The report has the key {_shown(name)} twice in one object.")


def _cleaned(value: Any) -> Any:
    """Make a value's strings safe for PostgreSQL. Objects in a list are already sanitized."""
    if isinstance(value, list):
        return [_cleaned(child) for child in value]
    if not isinstance(value, str):
        return value
    text = value.replace("\0", "") if "\0" in value else value
    return text if text.isascii() else text.encode(errors="replace").decode()


def _texts(value: Any) -> None:
    if isinstance(value, str):
        _text(value)
    elif isinstance(value, list):
        # Objects inside a list were checked when they were built.
        for child in value:
            _texts(child)


def _text(text: str) -> None:
    if "\0" in text:
        raise EvidenceRejected(f"The report has a NUL character in the string {_shown(text)}.")
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError:
            raise EvidenceRejected(
                f"The report has an unpaired Unicode surrogate in the string {_shown(text)}."
            ) from None


def _constant(name: str) -> NoReturn:
    raise EvidenceRejected(f"The report has the value {name}, which is not a JSON number.")


def _integer(digits: str) -> int:
    if _is_too_large(digits):
        raise EvidenceRejected(
            f"The report has the integer {clip(digits, 30)}, which is outside the range ±{LARGEST_INTEGER}."
        )
    return int(digits)


def _integer_of_a_tool(digits: str) -> int | str:
    return digits if _is_too_large(digits) else int(digits)


def _is_too_large(digits: str) -> bool:
    return len(digits) > _LONGEST_INTEGER or abs(int(digits)) > LARGEST_INTEGER


def _number(digits: str) -> float:
    number = float(digits)
    if not math.isfinite(number):
        raise EvidenceRejected(f"The report has the number {clip(digits, 30)}, which is too large.")
    return number


def _shown(text: str) -> str:
    return clip(json.dumps(text), 60)
