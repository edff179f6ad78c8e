"""JSON as it should be: no name twice, no NaN, nothing that PostgreSQL cannot keep.

What other tools write is taken as they write it, where no finding can get lost by that.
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

#: The digits of the largest integer and its sign; longer ones are not even converted.
_LONGEST_INTEGER: Final = 17
_WHITE: Final = re.compile(r"\s*")
_ODD_ESCAPE: Final = re.compile(r"\\u(?:0000|[dD][89a-fA-F])")


def read_json(stream: BinaryIO, *, limit: int, finite: bool = True) -> Json:
    """Return the one JSON value in `stream`; raise EvidenceRejected naming what is wrong.

    `finite=False` is for formats in which `NaN` and `Infinity` stand, which are no JSON: they become
    floats that are not finite, and the parser has to take them out of its facts.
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
    """Return the JSON value that another tool wrote; raise EvidenceRejected for what is none.

    `NaN` and `Infinity` become floats that are not finite, integers beyond a double become texts, NUL and
    half characters leave the texts. Of a plain value whose name stands twice in one object the later one
    counts, as for every reader of JSON: the template of dependency-check writes `security-severity` once
    for CVSS 3 and again for CVSS 4. A list or an object that is there twice is refused, since one of the
    two would vanish.
    """
    text = read_text(stream, limit=limit)
    return _loads(text, **_hooks_of_a_tool(text))


def documents_of_a_tool(text: str) -> Iterator[Json]:
    """Yield the JSON values that another tool wrote one after the other, each read as the one above.

    Some write one on each line, others print each over many lines. What follows the first has to be an
    object: a report with something else behind it is broken.
    """
    decoder = json.JSONDecoder(**_hooks_of_a_tool(text))
    place = _after_white(text, 0)
    while True:
        with _in_words():
            value, place = decoder.raw_decode(text, place)
        yield value
        place = _after_white(text, place)
        if place == len(text):
            return
        if text[place] != "{":
            with _in_words():
                raise json.JSONDecodeError("Extra data", text, place)


def _after_white(text: str, place: int) -> int:
    found = _WHITE.match(text, place)
    return found.end() if found else place


def _hooks_of_a_tool(text: str) -> dict[str, Any]:
    return {
        # Only escapes make a NUL or half a character; most reports have none, and are read much faster.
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
    """Say in a sentence what is wrong with JSON."""
    try:
        yield
    except json.JSONDecodeError as error:
        raise EvidenceRejected(
            f"The report is not JSON: {error.msg} (line {error.lineno}, column {error.colno})."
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
    return EvidenceRejected(f"The report has the name {_shown(name)} twice in one object.")


def _cleaned(value: Any) -> Any:
    """Return a value whose texts PostgreSQL can keep; objects inside a list were cleaned before."""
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
        raise EvidenceRejected(f"The report has a NUL character in the text {_shown(text)}.")
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError:
            raise EvidenceRejected(
                f"The report has half a character in the text {_shown(text)}."
            ) from None


def _constant(name: str) -> NoReturn:
    raise EvidenceRejected(f"The report has the value {name}, which is not a JSON number.")


def _integer(digits: str) -> int:
    if _is_too_large(digits):
        raise EvidenceRejected(
            f"The report has the integer {clip(digits, 30)}, beyond ±{LARGEST_INTEGER}."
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
