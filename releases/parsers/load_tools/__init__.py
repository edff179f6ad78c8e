"""Load tests: the forms in which tools report them."""

from collections.abc import Callable
from typing import Final

from common.canonical import Json
from releases.parsers.load_tools import k6
from releases.parsers.load_tools.others import IN_JSON
from releases.parsers.load_tools.port import Load

_FORMS: Final[tuple[tuple[Callable[[Json], bool], Callable[[Json], Load]], ...]] = (
    (k6.recognises, k6.read),
    *IN_JSON,
)


def is_load(document: Json) -> bool:
    """Return whether one of the tools wrote it."""
    return any(recognises(document) for recognises, _ in _FORMS)


def read_load(document: Json) -> Load | None:
    """Return the run; None where no tool is known to write so."""
    return next((read(document) for recognises, read in _FORMS if recognises(document)), None)
