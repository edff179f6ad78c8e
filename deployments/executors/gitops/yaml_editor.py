"""Change the data of a YAML file and leave the rest of its text as it is.

Edits are located by the positions of the parser's events, so comments, quoting, indentation and line
endings survive. The result is read again as Kubernetes and Helm read it, and compared with the desired
data.
"""

import json
import re
from collections.abc import Iterator
from difflib import SequenceMatcher
from typing import Any, Final, NamedTuple

import yaml

from common import kubernetes_yaml
from deployments.executors.gitops.yaml_text import format_block, format_inline

MISSING: Final = object()
_PROPERTIES: Final = re.compile(r"([&!]\S*\s+)*")
"""An anchor or tag, which PyYAML counts as part of the node."""
_ALIAS: Final = "alias"
_BOM: Final = "\ufeff"
_LINE_BREAK: Final = re.compile(r"\r\n|\r|\n")
_NEXT_LINE: Final = re.compile(r"(?:\r\n|\r|\n)([ \t]*)([^\r\n]*)")


class YamlError(ValueError):
    """The file cannot be parsed or edited. The message completes a sentence about the file."""


class _Edit(NamedTuple):
    start: int
    end: int
    text: str


def load_documents(content: bytes) -> list[Any]:
    """Return the file's documents that are not empty. No two parts of the result share an object."""
    try:
        return kubernetes_yaml.load_documents(content.decode().removeprefix(_BOM))
    except kubernetes_yaml.InvalidYaml as error:
        raise YamlError(f"is not valid YAML ({error})") from error
    except ValueError as error:
        raise YamlError("is not valid YAML in UTF-8") from error


def _compose(event: Any, events: Iterator[Any]) -> Any:
    """Return the node that starts with the event. A scalar's value is as Kubernetes reads it."""
    marks = event.start_mark, event.end_mark
    if isinstance(event, yaml.AliasEvent):
        return yaml.ScalarNode(_ALIAS, "", *marks)
    if isinstance(event, yaml.ScalarEvent):
        return yaml.ScalarNode("", kubernetes_yaml.read_scalar(event), *marks, event.style)
    items = []
    while not isinstance(last := next(events), yaml.CollectionEndEvent):
        items.append(_compose(last, events))
    end: Any = last.end_mark
    if isinstance(event, yaml.SequenceStartEvent):
        return yaml.SequenceNode("", items, marks[0], end, event.flow_style)
    pairs = list(zip(items[::2], items[1::2], strict=True))
    return yaml.MappingNode("", pairs, marks[0], end, event.flow_style)


def rewrite(content: bytes, documents: list[Any]) -> bytes:
    """Return the file with the fewest changes that make it contain ``documents``."""
    current = load_documents(content)
    if _is_same(current, documents) or (not current and documents == [{}]):
        return content
    text = content.decode().removeprefix(_BOM)
    editor, events = _Editor(text), yaml.parse(text, kubernetes_yaml.LOADER)
    roots = [
        _compose(next(events), events) for e in events if isinstance(e, yaml.DocumentStartEvent)
    ]
    nodes = [node for node in roots if node.value is not None]
    edits = [
        edit
        for node, old, new in zip(nodes, current, documents, strict=False)
        for edit in editor.change(node, old, new)
    ]
    if not nodes:  # only comments
        lines = editor.dump(documents[0], 0) + editor.newline
        separator = editor.newline if text and text[-1] not in "\r\n" else ""
        edits = [_Edit(len(text), len(text), separator + lines)]
    edits.sort(key=lambda edit: edit[:2])  # stable: at one position, nested insertions come first
    for start, end, replacement in reversed(edits):
        text = text[:start] + replacement + text[end:]
    try:
        is_correct = _is_same(load_documents(text.encode()), documents)
    except YamlError:
        is_correct = False
    if not is_correct:
        raise YamlError(
            "cannot be edited in place. Write out the values that change, without YAML anchors, "
            "aliases or merge keys"
        )
    return ((_BOM if content.startswith(_BOM.encode()) else "") + text).encode()


def undo(before: Any, after: Any, current: Any) -> Any:
    """Return ``current`` without the change from ``before`` to ``after``. Later changes are kept."""
    if _is_same(current, after):
        return before
    versions = (before, after, current)
    if all(isinstance(version, dict) for version in versions):
        merged = {
            key: undo(*(version.get(key, MISSING) for version in versions))
            for key in {**current, **before}
        }
        return {key: value for key, value in merged.items() if value is not MISSING}
    if all(isinstance(version, list) for version in versions):
        return list(undo(*map(_index_items, versions)).values())
    return current


def _index_items(items: list[Any]) -> dict[Any, Any]:
    """Identify list items by kind and name where they have one, and otherwise by position."""
    indexed: dict[Any, Any] = {}
    for item in items:
        fields = item if isinstance(item, dict) else {}
        metadata = fields["metadata"] if isinstance(fields.get("metadata"), dict) else fields
        name, number = str((fields.get("kind"), metadata.get("name"))), 0
        while (name, number) in indexed:
            number += 1
        indexed[name, number] = item
    return indexed


def _is_same(first: Any, second: Any) -> bool:
    """Compare types too, because Python takes 1 and True for equal."""
    if isinstance(first, dict) and isinstance(second, dict):
        return first.keys() == second.keys() and all(_is_same(first[k], second[k]) for k in first)
    if isinstance(first, list) and isinstance(second, list):
        return len(first) == len(second) and all(map(_is_same, first, second, strict=True))
    return type(first) is type(second) and repr(first) == repr(second)


class _Editor:
    """Computes the edits for one file."""

    def __init__(self, text: str) -> None:
        self.text = text
        first_break = _LINE_BREAK.search(text)
        self.newline = first_break[0] if first_break else "\n"

    def change(self, node: Any, old: Any, new: Any) -> Iterator[_Edit]:
        if _is_same(old, new) or node.tag == _ALIAS:
            return
        if isinstance(node, yaml.MappingNode) and isinstance(new, dict) and old and new:
            yield from self._change_mapping(node, old, new)
        elif isinstance(node, yaml.SequenceNode) and isinstance(new, list) and old and new:
            yield from self._change_sequence(node, old, new)
        else:
            yield self._replace(node, new)

    def _change_mapping(self, node: Any, old: Any, new: Any) -> Iterator[_Edit]:
        if node.flow_style and old.keys() - new.keys():
            yield self._replace(node, new)
            return
        written = set()
        for key, value in node.value:
            name = key.value if isinstance(key.value, str) else json.dumps(key.value)
            if name not in old:  # a merge key
                continue
            written.add(name)
            if name in new:
                yield from self._change_value(key, value, old[name], new[name])
            else:
                yield self._remove(key.start_mark.index, self._end(value))
        added = {
            name: value
            for name, value in new.items()
            if name not in written and not _is_same(old.get(name, MISSING), value)
        }
        if added:
            yield self._append(node, node.value[-1][1], added, node.value[0][0].start_mark.column)

    def _change_value(self, key: Any, node: Any, old: Any, new: Any) -> Iterator[_Edit]:
        for edit in self.change(node, old, new):
            is_unindented = edit.start == node.start_mark.index and (
                node.start_mark.column <= key.start_mark.column
            )
            # A list may be level with its key, but a value that replaces it may not.
            is_replaced = is_unindented and edit.text and not edit.text.startswith(self.newline)
            yield edit._replace(text=f"  {edit.text}") if is_replaced else edit

    def _change_sequence(self, node: Any, old: Any, new: Any) -> Iterator[_Edit]:
        if node.flow_style and len(new) < len(old):
            yield self._replace(node, new)
            return
        dash = self._find_dash(node.value[0])
        column = dash - self._line_start(dash)
        spans = [(0, len(old), 0, len(new))]
        if not node.flow_style and not self.text[dash - column : dash].strip():
            spans = _align(old, new)
        for start, end, new_start, new_end in spans:
            items, values = node.value[start:end], new[new_start:new_end]
            for item, old_item, new_item in zip(items, old[start:end], values, strict=False):
                yield from self.change(item, old_item, new_item)
            for item in items[len(values) :]:
                yield self._remove(self._find_dash(item), self._end(item))
            if (added := values[len(items) :]) and end:
                yield self._append(node, node.value[end - 1], added, column)
            elif added:
                yield self._prepend(dash - column, added, column)

    def _find_dash(self, item: Any) -> int:
        """Return the position of the dash before a list item. Comments can come between them."""
        end = int(item.start_mark.index)
        while end > 0:
            start = self._line_start(end)
            if (dash := self.text[start:end].partition("#")[0].rfind("-")) >= 0:
                return start + dash
            end = start - 1
        return 0

    def _prepend(self, position: int, added: Any, column: int) -> _Edit:
        """Insert items above the line at a position, and above its comments."""
        while position:
            end = position - (2 if self.text.endswith("\r\n", 0, position) else 1)
            if not self.text[self._line_start(end) : end].lstrip().startswith("#"):
                return _Edit(end, end, self.newline + self.dump(added, column))
            position = self._line_start(end)
        return _Edit(0, 0, self.dump(added, column) + self.newline)

    def _append(self, node: Any, last: Any, added: Any, column: int) -> _Edit:
        end = self._end(last)
        if node.flow_style:
            return _Edit(end, end, f", {format_inline(added)[1:-1]}")
        end = self._skip_comments(self._line_end(end), column)
        return _Edit(end, end, self.newline + self.dump(added, column))

    def _skip_comments(self, end: int, column: int) -> int:
        """Return the end of the comments that continue an entry, such as its commented-out options.

        They are indented at least as far as the entry, and are not the heading of the next one.
        """
        lines, position = [], end
        while (line := _NEXT_LINE.match(self.text, position)) and line[2][:1] in {"", "#"}:
            lines.append(line)
            position = line.end()
        if line and not line[2].startswith(("---", "...")):
            while lines and lines[-1][2] and len(lines[-1][1]) <= len(line[1]):
                lines.pop()
        for comment in (item for item in lines if item[2]):
            inner = len(comment[2]) - len(comment[2][1:].lstrip()) - len("# ")
            if len(comment[1]) + max(inner, 0) < column:
                break
            end = comment.end()
        return end

    def dump(self, value: Any, column: int) -> str:
        return self.newline.join(" " * column + line for line in format_block(value))

    def _remove(self, start: int, end: int) -> _Edit:
        """Remove an entry with the line break before it, or only its text if it follows a dash."""
        line_start = self._line_start(start)
        if line_start == 0 or self.text[line_start:start].strip():
            return _Edit(start, self._line_end(end), "")
        length = 2 if self.text.endswith("\r\n", 0, line_start) else 1
        return _Edit(line_start - length, self._line_end(end), "")

    def _replace(self, node: Any, new: Any) -> _Edit:
        start, end = node.start_mark.index, self._end(node)
        if start == end:  # an omitted value
            return _Edit(start, end, f" {format_inline(new)}")
        if properties := _PROPERTIES.match(self.text, start, end):
            start = properties.end()
        if (style := getattr(node, "style", None)) in {"|", ">"}:
            return _Edit(start, end, self._format_block_scalar(self.text[start:end], new))
        return _Edit(start, end, format_inline(new, style))

    def _format_block_scalar(self, old: str, new: Any) -> str:
        """Keep the comment after ``|``, and the block style for text of several lines."""
        header, *lines = _LINE_BREAK.split(old)
        comment = header.lstrip("|>+-0123456789")
        first = next((line for line in lines if line.strip()), "")
        indent = first.removesuffix(first.lstrip(" "))
        if not (
            indent
            and isinstance(new, str)
            and "\n" in new
            and new.strip() == new.removesuffix("\n")
            and re.sub(r"[\n\t]", "", new).isprintable()
        ):
            return format_inline(new) + comment
        header = ("|" if new.endswith("\n") else "|-") + comment
        return self.newline.join([header, *(line and indent + line for line in new.splitlines())])

    def _end(self, node: Any) -> int:
        """Return the end of a node's own text. PyYAML includes the comments that follow a block."""
        while isinstance(node, yaml.CollectionNode) and not node.flow_style:
            node = node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1]
        start = int(node.start_mark.index)
        return start + len(self.text[start : node.end_mark.index].rstrip())

    def _line_start(self, position: int) -> int:
        return max(self.text.rfind(character, 0, position) for character in "\r\n") + 1

    def _line_end(self, position: int) -> int:
        match = _LINE_BREAK.search(self.text, position)
        return match.start() if match else len(self.text)


def _align(old: list[Any], new: list[Any]) -> list[tuple[int, int, int, int]]:
    """Return the corresponding ranges of two lists, so that an item stays with its comments."""

    def identify(item: Any) -> str:
        name = item.get("name", item) if isinstance(item, dict) else item
        return json.dumps(name, sort_keys=True)

    matcher = SequenceMatcher(None, list(map(identify, old)), list(map(identify, new)))
    return [opcode[1:] for opcode in matcher.get_opcodes()]
