"""Readers for Vulnerability Exploitability eXchange (VEX) formats, one module per format."""

from typing import Final

from common.canonical import Json
from releases.parsers.excuses import csaf, cyclonedx, openvex
from releases.parsers.excuses.port import Document

_FORMATS: Final = (openvex, csaf, cyclonedx)


def are_excuses(document: Json) -> bool:
    """Return whether the document is in a supported VEX format."""
    return any(candidate.recognizes(document) for candidate in _FORMATS)


def read_excuses(document: Json) -> Document | None:
    """Parse the document as VEX, or return None if its format is not supported."""
    reader = next((candidate for candidate in _FORMATS if candidate.recognizes(document)), None)
    return reader.read(document) if reader else None
