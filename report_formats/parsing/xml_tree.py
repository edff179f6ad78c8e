"""Builds an in-memory XML tree, for reports that cannot be processed as a stream."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import BinaryIO, Final

from report_formats.errors import EvidenceRejected
from report_formats.parsing.xml_stream import feed_xml

_MAX_DEPTH: Final = 100
MAX_ELEMENTS: Final = 2_000_000


@dataclass(slots=True)
class Element:
    """An XML element. Its name excludes the namespace.

    Attributes:
        namespace: set only on the root element.
    """

    name: str
    attributes: Mapping[str, str] = field(default_factory=dict)
    children: list[Element] = field(default_factory=list)
    text: str = ""
    namespace: str = ""

    def iter_children(self, name: str) -> Iterator[Element]:
        return (child for child in self.children if child.name == name)

    def first(self, *path: str) -> Element:
        """Return the first element at a path of names, or an empty element if there is none."""
        element = self
        for name in path:
            element = next(element.iter_children(name), _EMPTY_ELEMENT)
        return element

    def find_text(self, *path: str) -> str:
        """Return the text of the first element at a path of names, or an empty string."""
        return self.first(*path).text.strip()


_EMPTY_ELEMENT: Final = Element("")


class _TreeBuilder:
    def __init__(self, left_out: Collection[str]) -> None:
        self.top = Element("")
        self._stack = [self.top]
        self._left_out = left_out
        self._skip_depth = 0
        """Current depth inside a skipped element."""
        self._element_count = 0

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        namespace, _, name = tag.rpartition("}")
        if self._skip_depth or name in self._left_out:
            self._skip_depth += 1
            return
        self._element_count += 1
        if len(self._stack) > _MAX_DEPTH:
            raise EvidenceRejected(f"The report is nested deeper than {_MAX_DEPTH} levels.")
        if self._element_count > MAX_ELEMENTS:
            raise EvidenceRejected(f"The report has more than {MAX_ELEMENTS:,} elements.")
        element = Element(name, attributes)
        if len(self._stack) == 1:
            element.namespace = namespace
        self._stack[-1].children.append(element)
        self._stack.append(element)

    def end(self, tag: str) -> None:
        if self._skip_depth:
            self._skip_depth -= 1
        else:
            self._stack.pop()

    def data(self, text: str) -> None:
        if not self._skip_depth and not text.isspace():
            self._stack[-1].text += text


def read_xml_tree(stream: BinaryIO, *, limit: int, left_out: Collection[str] = ()) -> Element:
    """Return the root element. Raise EvidenceRejected if the XML is invalid or too large.

    Args:
        left_out: names of elements to skip, together with their contents.
    """
    tree = _TreeBuilder(left_out)
    feed_xml(stream, tree, limit=limit, allow_doctype=True)
    return tree.top.children[0]
