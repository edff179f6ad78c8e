"""Strict YAML parsing: one document, with no tags, anchors or duplicate keys.

Every scalar stays a string, so `2.0`, `on`, the country code `no` and all-digit digests are never
converted to another type. Without anchors, the result cannot be larger than the file.
"""

from dataclasses import dataclass, field
from typing import BinaryIO, Final, TypeAlias

import yaml

from releases.parsers.bounded_read import clip, read_text
from releases.parsers.errors import EvidenceRejected

Node: TypeAlias = "str | list[Node] | dict[str, Node]"
DEEPEST: Final = 20
MOST_NODES: Final = 100_000
_LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def read_yaml(stream: BinaryIO, *, limit: int) -> Node:
    """Parse a single YAML document. Raise EvidenceRejected if it is invalid."""
    documents = documents_of(read_text(stream, limit=limit))
    if len(documents) != 1:
        raise EvidenceRejected(
            f"The report has {len(documents)} YAML documents. Expected exactly one."
        )
    return documents[0]


def documents_of(text: str, *, subject: str = "The report", lines_before: int = 0) -> list[Node]:
    """Parse all YAML documents in a string.

    Args:
        subject: how error messages refer to the text, such as "The report".
        lines_before: offset added to line numbers in error messages.

    Raises:
        EvidenceRejected: the YAML is invalid. The message includes the line number.
    """
    builder = _Reading(subject, lines_before)
    try:
        for event in yaml.parse(text, Loader=_LOADER):
            builder.take(event)
    except yaml.YAMLError as error:
        raise EvidenceRejected(f"{subject} is not valid YAML: {builder.problem(error)}.") from None
    return builder.documents


@dataclass(slots=True)
class _Open:
    """A mapping or list that is being parsed. ``key`` is the key whose value comes next."""

    node: "list[Node] | dict[str, Node]"
    key: str | None = None


@dataclass(slots=True)
class _Reading:
    """Builds documents from YAML parser events."""

    subject: str
    lines_before: int
    documents: list[Node] = field(default_factory=list)
    opened: list[_Open] = field(default_factory=list)
    nodes: int = 0

    def take(self, event: yaml.Event) -> None:
        """Process the next parser event."""
        if isinstance(event, yaml.NodeEvent):
            self.nodes += 1
            self._refuse(event)
        if isinstance(event, yaml.MappingStartEvent):
            self.opened.append(_Open({}))
        elif isinstance(event, yaml.SequenceStartEvent):
            self.opened.append(_Open([]))
        elif isinstance(event, yaml.CollectionEndEvent):
            self._put(self.opened.pop().node, event)
        elif isinstance(event, yaml.ScalarEvent):
            self._put(event.value, event)

    def _refuse(self, event: yaml.NodeEvent) -> None:
        """Reject anchors, aliases and tags, and enforce the depth and size limits."""
        position = self._line(event)
        if isinstance(event, yaml.AliasEvent) or event.anchor:
            raise EvidenceRejected(
                f"{self.subject} uses YAML anchors or aliases ({position}). Write out the value instead."
            )
        if tag := getattr(event, "tag", None):
            raise EvidenceRejected(
                f"{self.subject} uses the YAML tag {clip(str(tag), 60)} ({position}). Tags are not supported."
            )
        if len(self.opened) > DEEPEST:
            raise EvidenceRejected(
                f"{self.subject} is nested deeper than {DEEPEST} levels ({position})."
            )
        if self.nodes > MOST_NODES:
            raise EvidenceRejected(f"{self.subject} has more than {MOST_NODES} values.")

    def _put(self, value: Node, event: yaml.Event) -> None:
        """Add a value to the enclosing list, or to the enclosing mapping as a key or value."""
        if isinstance(value, str) and "\0" in value:
            raise EvidenceRejected(f"{self.subject} has a NUL character ({self._line(event)}).")
        if not self.opened:
            self.documents.append(value)
            return
        parent = self.opened[-1]
        if isinstance(parent.node, list):
            parent.node.append(value)
        elif parent.key is None:
            parent.key = self._name(value, parent.node, event)
        else:
            parent.node[parent.key] = value
            parent.key = None

    def _name(self, value: Node, mapping: dict[str, Node], event: yaml.Event) -> str:
        if not isinstance(value, str):
            raise EvidenceRejected(
                f"{self.subject} has a key that is not a string ({self._line(event)})."
            )
        if value in mapping:
            raise EvidenceRejected(
                f"{self.subject} has the key {clip(value, 60)} twice in one mapping ({self._line(event)})."
            )
        return value

    def _line(self, event: yaml.Event) -> str:
        mark = event.start_mark
        return f"line {self.lines_before + mark.line + 1}" if mark else "unknown line"

    def problem(self, error: yaml.YAMLError) -> str:
        """Return the parser's error message with its position."""
        message = getattr(error, "problem", None) or str(error)
        mark = getattr(error, "problem_mark", None)
        line = (
            f" (line {self.lines_before + mark.line + 1}, column {mark.column + 1})" if mark else ""
        )
        return f"{clip(str(message), 120)}{line}"
