"""Statements that excuse known flaws (VEX): one file for each format, listed here."""

from typing import Final

from common.canonical import Json
from releases.parsers.excuses import csaf, cyclonedx, openvex
from releases.parsers.excuses.port import Document

_FORMATS: Final = (openvex, csaf, cyclonedx)


def are_excuses(document: Json) -> bool:
    """Return whether one of the formats knows it."""
    return any(each.recognises(document) for each in _FORMATS)


def read_excuses(document: Json) -> Document | None:
    """Return the statements; None where no format knows the document."""
    found = next((each for each in _FORMATS if each.recognises(document)), None)
    return found.read(document) if found else None
