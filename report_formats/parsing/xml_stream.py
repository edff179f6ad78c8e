"""Streams XML events to a handler without building a tree. Errors become EvidenceRejected."""

from codecs import BOM_UTF16_BE
from collections.abc import Mapping
from itertools import chain
from typing import BinaryIO, Final, Protocol
from xml.etree.ElementTree import ParseError
from xml.parsers.expat import errors

from defusedxml.common import DefusedXmlException, DTDForbidden
from defusedxml.ElementTree import DefusedXMLParser

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import detect_bom_encoding, iter_blocks
from report_formats.parsing.xml_doctype import blank_out_doctype

_TRUNCATION_ERRORS: Final = frozenset(
    errors.codes[message]
    for message in (
        errors.XML_ERROR_NO_ELEMENTS,
        errors.XML_ERROR_UNCLOSED_TOKEN,
        errors.XML_ERROR_UNCLOSED_CDATA_SECTION,
        errors.XML_ERROR_PARTIAL_CHAR,
    )
)
_ENCODING_ERRORS: Final = frozenset(
    errors.codes[message]
    for message in (errors.XML_ERROR_UNKNOWN_ENCODING, errors.XML_ERROR_INCORRECT_ENCODING)
)
# Expat's name for each encoding that a byte order mark can indicate.
_EXPAT_ENCODINGS: Final = {"utf-8-sig": "utf-8", "utf-16": "utf-16"}
_FORBIDDEN_MESSAGE: Final = "DOCTYPEs, entities and external references are not allowed"


class XmlTarget(Protocol):
    """Receives parser events in document order. A tag is `name` or `namespace}name`."""

    def start(self, tag: str, attributes: Mapping[str, str]) -> None: ...

    def end(self, tag: str) -> None: ...

    def data(self, text: str) -> None: ...


def feed_xml(
    stream: BinaryIO, target: XmlTarget, *, limit: int, allow_doctype: bool = False
) -> None:
    """Parse `stream` and send its events to `target`.

    Set `allow_doctype` for formats that start with a harmless DOCTYPE. Raises EvidenceRejected if
    the XML is malformed, exceeds `limit` bytes or has any other DOCTYPE, which rules out entity
    expansion attacks.
    """
    remaining_blocks = iter_blocks(stream, limit=limit)
    first_block = next(remaining_blocks)
    if allow_doctype:
        first_block = blank_out_doctype(first_block)
    # A byte order mark overrides the XML declaration, because PowerShell re-encodes redirected
    # UTF-8 output as UTF-16.
    parser = DefusedXMLParser(
        target=target,
        forbid_dtd=True,
        encoding=_EXPAT_ENCODINGS.get(detect_bom_encoding(first_block)),
    )
    # Connect Expat to the target directly. ElementTree's Python layer would take most of the time.
    expat = parser.parser
    expat.ordered_attributes = False
    expat.StartElementHandler, expat.EndElementHandler = target.start, target.end
    block, offset = b"", 0
    try:
        for block in chain([first_block], remaining_blocks):
            parser.feed(block)
            offset += len(block)
        parser.close()
    except ParseError as error:
        index = expat.ErrorByteIndex - offset + first_block.startswith(BOM_UTF16_BE)
        byte = block[index : index + 1] if index >= 0 else b""
        raise EvidenceRejected(_format_parse_error(error, byte)) from None
    except DefusedXmlException as error:
        declaration = "a DOCTYPE" if isinstance(error, DTDForbidden) else "an entity"
        raise EvidenceRejected(
            f"The report declares {declaration}; {_FORBIDDEN_MESSAGE}."
        ) from None
    except LookupError, ValueError:
        # Expat passes unknown encodings to Python's codecs, which raise one of these.
        raise EvidenceRejected(_UNKNOWN_ENCODING_MESSAGE) from None


_UNKNOWN_ENCODING_MESSAGE: Final = (
    "The encoding in the report's XML declaration is unknown or does not match its content. Save "
    "the report as UTF-8."
)


def _format_parse_error(error: ParseError, byte: bytes) -> str:
    line, column = error.position
    position = f"line {line}, column {column + 1}"
    if error.code in _TRUNCATION_ERRORS:
        return f"The report ends unexpectedly ({position}). It is truncated or is not XML."
    if error.code in _ENCODING_ERRORS:
        return _UNKNOWN_ENCODING_MESSAGE
    if error.code == errors.codes[errors.XML_ERROR_INVALID_TOKEN]:
        if b" " <= byte <= b"~" or byte in {b"\t", b"\r", b"\n"}:
            return (
                f"The report is not well-formed XML: {position} has an unexpected {byte.decode()!r}. "
                "In attributes and text, < must be written as &lt;, & as &amp; and a quote as &quot;."
            )
        return (
            f"The report is not well-formed XML: {position} has an invalid character, such as a "
            "NUL, a control character or a byte that is not in the declared encoding."
        )
    message = errors.messages.get(error.code, "unknown error")
    return f"The report is not well-formed XML: {message} ({position})."
