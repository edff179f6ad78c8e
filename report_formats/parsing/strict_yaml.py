"""Strict YAML parsing: one document, with no tags, anchors or duplicate keys.

Every scalar stays a string, so `2.0`, `on`, the country code `no` and all-digit digests are never
converted to another type. Without anchors, the result cannot be larger than the file.
"""

from dataclasses import dataclass, field
from typing import BinaryIO, Final

import yaml

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import read_text, truncate_line

type YamlNode = str | list[YamlNode] | dict[str, YamlNode]
MAX_DEPTH: Final = 20
MAX_NODES: Final = 100_000
_LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def read_yaml(stream: BinaryIO, *, limit: int) -> YamlNode:
    """Parse a single YAML document. Raise EvidenceRejected if it is invalid."""
    documents = parse_yaml_documents(read_text(stream, limit=limit))
    if len(documents) != 1:
        raise EvidenceRejected(
            f"The report has {len(documents)} YAML documents. Expected exactly one."
        )
    return documents[0]


def parse_yaml_documents(
    text: str, *, subject: str = "The report", lines_before: int = 0
) -> list[YamlNode]:
    """Parse all YAML documents in a string.

    Args:
        subject: how error messages refer to the text, such as "The report".
        lines_before: offset added to line numbers in error messages.

    Raises:
        EvidenceRejected: the YAML is invalid. The message includes the line number.
    """
    builder = _DocumentBuilder(subject, lines_before)
    try:
        for event in yaml.parse(text, Loader=_LOADER):
            builder.handle_event(event)
    except yaml.YAMLError as error:
        raise EvidenceRejected(
            f"{subject} is not valid YAML: {builder.format_error(error)}."
        ) from None
    return builder.documents


@dataclass(slots=True)
class _OpenCollection:
    """A mapping or list that is being parsed. ``key`` is the key whose value comes next."""

    node: list[YamlNode] | dict[str, YamlNode]
    key: str | None = None


@dataclass(slots=True)
class _DocumentBuilder:
    """Builds documents from YAML parser events."""

    subject: str
    lines_before: int
    documents: list[YamlNode] = field(default_factory=list)
    stack: list[_OpenCollection] = field(default_factory=list)
    nodes: int = 0

    def handle_event(self, event: yaml.Event) -> None:
        """Process the next parser event."""
        if isinstance(event, yaml.NodeEvent):
            self.nodes += 1
            self._validate_node(event)
        if isinstance(event, yaml.MappingStartEvent):
            self.stack.append(_OpenCollection({}))
        elif isinstance(event, yaml.SequenceStartEvent):
            self.stack.append(_OpenCollection([]))
        elif isinstance(event, yaml.CollectionEndEvent):
            self._add_value(self.stack.pop().node, event)
        elif isinstance(event, yaml.ScalarEvent):
            self._add_value(event.value, event)

    def _validate_node(self, event: yaml.NodeEvent) -> None:
        """Reject anchors, aliases and tags, and enforce the depth and size limits."""
        position = self._format_line(event)
        if isinstance(event, yaml.AliasEvent) or event.anchor:
            raise EvidenceRejected(
                f"{self.subject} uses YAML anchors or aliases ({position}). Write out the value instead."
            )
        if tag := getattr(event, "tag", None):
            raise EvidenceRejected(
                f"{self.subject} uses the YAML tag {truncate_line(str(tag), 60)} "
                f"({position}). Tags are not supported."
            )
        if len(self.stack) > MAX_DEPTH:
            raise EvidenceRejected(
                f"{self.subject} is nested deeper than {MAX_DEPTH} levels ({position})."
            )
        if self.nodes > MAX_NODES:
            raise EvidenceRejected(f"{self.subject} has more than {MAX_NODES} values.")

    def _add_value(self, value: YamlNode, event: yaml.Event) -> None:
        """Add a value to the enclosing list, or to the enclosing mapping as a key or value."""
        if isinstance(value, str) and "\0" in value:
            raise EvidenceRejected(
                f"{self.subject} has a NUL character ({self._format_line(event)})."
            )
        if not self.stack:
            self.documents.append(value)
            return
        parent = self.stack[-1]
        if isinstance(parent.node, list):
            parent.node.append(value)
        elif parent.key is None:
            parent.key = self._validate_key(value, parent.node, event)
        else:
            parent.node[parent.key] = value
            parent.key = None

    def _validate_key(
        self, value: YamlNode, mapping: dict[str, YamlNode], event: yaml.Event
    ) -> str:
        if not isinstance(value, str):
            raise EvidenceRejected(
                f"{self.subject} has a key that is not a string ({self._format_line(event)})."
            )
        if value in mapping:
            raise EvidenceRejected(
                f"{self.subject} has the key {truncate_line(value, 60)} twice in one mapping "
                f"({self._format_line(event)})."
            )
        return value

    def _format_line(self, event: yaml.Event) -> str:
        mark = event.start_mark
        return f"line {self.lines_before + mark.line + 1}" if mark else "unknown line"

    def format_error(self, error: yaml.YAMLError) -> str:
        """Return the parser's error message with its position."""
        message = getattr(error, "problem", None) or str(error)
        mark = getattr(error, "problem_mark", None)
        line = (
            f" (line {self.lines_before + mark.line + 1}, column {mark.column + 1})" if mark else ""
        )
        return f"{truncate_line(str(message), 120)}{line}"
