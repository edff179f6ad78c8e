"""Reads just enough of a report to detect its kind."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import as_mapping
from report_formats.parsing.bounded_read import read_text
from report_formats.parsing.console_text import has_go_events, starts_with_json
from report_formats.parsing.strict_json import iter_tool_json_documents
from report_formats.parsing.xml_stream import feed_xml
from report_formats.port import Facts

_PREVIEW_LENGTH: Final = 64 * 1024


class _RootFound(Exception):
    """Raised to stop parsing after the root element."""


@dataclass(frozen=True, slots=True)
class ReportPreview:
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


class _RootReader:
    def __init__(self) -> None:
        self.preview = ReportPreview()

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        namespace, _, name = tag.rpartition("}")
        self.preview = ReportPreview(name, namespace, dict(attributes))
        raise _RootFound

    def end(self, tag: str) -> None:
        """Never called, because `start` stops the parser."""

    def data(self, text: str) -> None:
        """Never called, because `start` stops the parser."""


def preview_report(stream: BinaryIO, *, limit: int) -> ReportPreview:
    """Return a preview of the report and rewind the stream.

    Raises:
        EvidenceRejected: the file is empty, too large or not text.
    """
    stream.seek(0)
    try:
        return _build_preview(stream, limit)
    finally:
        stream.seek(0)


def read_root_name(stream: BinaryIO, *, limit: int) -> str:
    """Return the XML root element's name, or an empty string if not XML. Rewinds the stream."""
    root = _RootReader()
    try:
        feed_xml(stream, root, limit=limit, allow_doctype=True)
    except _RootFound:
        return root.preview.root
    except EvidenceRejected:
        return ""
    finally:
        stream.seek(0)
    return ""


def _build_preview(stream: BinaryIO, limit: int) -> ReportPreview:
    root = _RootReader()
    try:
        feed_xml(stream, root, limit=limit, allow_doctype=True)
    except _RootFound:
        return root.preview
    except EvidenceRejected:
        stream.seek(0)
    text = read_text(stream, limit=limit)
    is_go = has_go_events(text)
    if is_go or starts_with_json(text):
        documents = iter_tool_json_documents(text, with_text=is_go)
        # Yarn and govulncheck write several documents to one file. The first identifies the format.
        first, *more = islice((item for item in documents if not isinstance(item, str)), 2)
        return ReportPreview(document=[first] if more or is_go else first)
    return ReportPreview(begins=text[:_PREVIEW_LENGTH])
