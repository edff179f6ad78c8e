"""Reads a report that can be either JSON or XML and returns it as JSON."""

from collections.abc import Callable, Mapping
from itertools import islice
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import read_text
from report_formats.parsing.strict_json import iter_tool_json_documents
from report_formats.parsing.xml_tree import Element, read_xml_tree

MAX_DOCUMENTS: Final = 100_000


def read_document(
    stream: BinaryIO,
    *,
    limit: int,
    from_xml: Mapping[str, Callable[[Element], Json]] = {},
    left_out: tuple[str, ...] = (),
) -> Json:
    """Return the parsed report, or a list if the file has several concatenated JSON documents.

    Args:
        from_xml: functions that convert XML to JSON, by root element name.
        left_out: names of XML elements to skip.
    """
    if _is_xml(stream):
        root = read_xml_tree(stream, limit=limit, left_out=left_out)
        if root.name not in from_xml:
            raise EvidenceRejected(
                f"XML with the root element {root.name[:60]} is not supported for this kind. "
                "Upload JSON instead."
            )
        return from_xml[root.name](root)
    documents = list(
        islice(iter_tool_json_documents(read_text(stream, limit=limit)), MAX_DOCUMENTS + 1)
    )
    if len(documents) > MAX_DOCUMENTS:
        raise EvidenceRejected(f"The report has more than {MAX_DOCUMENTS:,} documents.")
    return documents[0] if len(documents) == 1 else documents


def _is_xml(stream: BinaryIO) -> bool:
    head = stream.read(200).lstrip(b"\xef\xbb\xbf\xff\xfe\0 \t\r\n")
    stream.seek(0)
    return head.startswith(b"<")
