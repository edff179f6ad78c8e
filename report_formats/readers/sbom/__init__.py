"""Readers for software bill of materials (SBOM) formats, one module per format."""

from typing import Final

from common.canonical import Json
from report_formats.readers.sbom import cyclonedx, spdx, spdx_3, syft
from report_formats.readers.sbom.base import Bom

_FORMATS: Final = (cyclonedx, spdx, spdx_3, syft)


def is_bom(document: Json) -> bool:
    return any(reader.recognizes(document) for reader in _FORMATS)


def read_bom(document: Json) -> Bom | None:
    """Parse the document as an SBOM, or return None if its format is not supported."""
    reader = next((reader for reader in _FORMATS if reader.recognizes(document)), None)
    return reader.read(document) if reader else None
