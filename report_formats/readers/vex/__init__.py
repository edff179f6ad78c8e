"""Readers for Vulnerability Exploitability eXchange (VEX) formats, one module per format."""

from typing import Final

from common.canonical import Json
from report_formats.readers.vex import csaf, cyclonedx, openvex
from report_formats.readers.vex.base import VexDocument

_FORMATS: Final = (openvex, csaf, cyclonedx)


def is_vex_document(document: Json) -> bool:
    return any(candidate.recognizes(document) for candidate in _FORMATS)


def read_vex_document(document: Json) -> VexDocument | None:
    """Parse the document as VEX, or return None if its format is not supported."""
    reader = next((candidate for candidate in _FORMATS if candidate.recognizes(document)), None)
    return reader.read(document) if reader else None
