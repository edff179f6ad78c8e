"""What a report looks like before anybody reads it: enough to tell its kind."""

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
    """Nothing after the root matters."""


@dataclass(frozen=True, slots=True)
class Look:
    """A report from outside.

    Attributes:
        root: the name of the outermost element of XML, without its namespace; empty for anything else.
        namespace: of that element.
        attributes: those of that element.
        document: the value of JSON; None for anything else.
        begins: the first characters of any other text.
    """

    root: str = ""
    namespace: str = ""
    attributes: Mapping[str, str] = field(default_factory=dict)
    document: Json = None
    begins: str = ""

    @property
    def members(self) -> Facts:
        """The members of a JSON object; none for anything else."""
        return as_mapping(self.document)


class _Root:
    def __init__(self) -> None:
        self.seen = Look()

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        namespace, _, name = tag.rpartition("}")
        self.seen = Look(name, namespace, dict(attributes))
        raise _RootSeen

    def end(self, tag: str) -> None:
        """Never comes."""

    def data(self, text: str) -> None:
        """Never comes."""


def look_at(stream: BinaryIO, *, limit: int) -> Look:
    """Return how the report looks; the stream stands at its beginning afterwards.

    Raises:
        EvidenceRejected: it is empty, too large or no text.
    """
    stream.seek(0)
    try:
        return _look(stream, limit)
    finally:
        stream.seek(0)


def root_of(stream: BinaryIO, *, limit: int) -> str:
    """Return the name of the outermost element; empty for what is no XML. The stream is rewound."""
    root = _Root()
    try:
        feed_xml(stream, root, limit=limit, names_document_type=True)
    except _RootSeen:
        return root.seen.root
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
        return root.seen
    except EvidenceRejected:
        stream.seek(0)
    text = read_text(stream, limit=limit)
    if text.lstrip()[:1] in {"{", "["}:
        # Of several documents in one file, as yarn and govulncheck write them, the first one tells.
        first, *more = islice(documents_of_a_tool(text), 2)
        return Look(document=[first] if more else first)
    return Look(begins=text[:_BEGINS])
