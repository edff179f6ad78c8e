"""Readers for the report formats of load testing tools."""

from collections.abc import Callable
from typing import Final

from common.canonical import Json
from releases.parsers.load_tools import k6
from releases.parsers.load_tools.others import IN_JSON
from releases.parsers.load_tools.port import Load

_FORMS: Final[tuple[tuple[Callable[[Json], bool], Callable[[Json], Load]], ...]] = (
    (k6.recognizes, k6.read),
    *IN_JSON,
)


def is_load(document: Json) -> bool:
    """Return whether the document is in a supported load test format."""
    return any(recognizes(document) for recognizes, _ in _FORMS)


def read_load(document: Json) -> Load | None:
    """Parse the document as a load test result, or return None if its format is not supported."""
    return next((read(document) for recognizes, read in _FORMS if recognizes(document)), None)
