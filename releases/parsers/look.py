"""Reads just enough of a report to detect its kind."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import BinaryIO, Final

from common.canonical import Json
from releases.parsers.bounded_read import read_text
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.strict_json import documents_of_a_tool
from releases.parsers.xml_feed import feed_xml

_BEGINS: Final = 64 * 1024


class _RootSeen(Exception):
    """Raised to stop parsing after the root element."""


@dataclass(frozen=True, slots=True)
class Look:
    """The parts of an uploaded file that are used to detect its kind.

    Attributes:
        root: the XML root element's name without its namespace; empty for other formats.
        namespace: the root element's namespace.
        attributes: the root element's attributes.
        document: the parsed JSON; None for other formats.
        begins: the start of the text if it is neither XML nor JSON.
    """

    root: str = ""
    namespace: str = ""
    attributes: Mapping[str, str] = field(default_factory=dict)
    document: Json = None
    begins: str = ""

    @property
    def members(self) -> Facts:
        """The fields of a JSON object; empty for other documents."""
        return as_mapping(self.document)


class _Root:
    def __init__(self) -> None:
        self.preview = Look()

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        namespace, _, name = tag.rpartition("}")
        self.preview = Look(name, namespace, dict(attributes))
        raise _RootSeen

    def end(self, tag: str) -> None:
        """Never called, because `start` stops the parser."""

    def data(self, text: str) -> None:
        """Never called, because `start` stops the parser."""


def look_at(stream: BinaryIO, *, limit: int) -> Look:
    """Return a preview of the report and rewind the stream.

    Raises:
        EvidenceRejected: the file is empty, too large or not text.
    """
    stream.seek(0)
    try:
        return _look(stream, limit)
    finally:
        stream.seek(0)


def root_of(stream: BinaryIO, *, limit: int) -> str:
    """Return the XML root element's name, or an empty string if not XML. Rewinds the stream."""
    root = _Root()
    try:
        feed_xml(stream, root, limit=limit, names_document_type=True)
    except _RootSeen:
        return root.preview.root
    except EvidenceRejected:
        return ""
    finally:
        stream.seek(0)
    return ""


def _look(stream: BinaryIO, limit: int) -> Look:
    root = _Root()
    try:
        feed_xml(stream, root, limit=limit, names_document_type=True)
    except _RootSeen:
        return root.preview
    except EvidenceRejected:
        stream.seek(0)
    text = read_text(stream, limit=limit)
    if text.lstrip()[:1] in {"{", "["}:
        # Yarn and govulncheck write several documents to one file. The first identifies the format.
        first, *more = islice(documents_of_a_tool(text), 2)
        return Look(document=[first] if more else first)
    return Look(begins=text[:_BEGINS])
